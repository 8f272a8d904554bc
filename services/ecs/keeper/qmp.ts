import { EventEmitter } from 'node:events';
import type { Socket } from 'node:net';
import { createInterface } from 'node:readline';
import { EcsError } from '../contract.ts';

interface Message {
  id?: number;
  return?: unknown;
  error?: { desc: string };
  event?: string;
  data?: unknown;
}

/** A client of the QEMU Machine Protocol, with which a keeper controls its VM. */
export class Qmp {
  readonly events = new EventEmitter();
  readonly #socket: Socket;
  readonly #waiting = new Map<number, (answer: Message) => void>();
  #lastId = 0;

  constructor(socket: Socket) {
    this.#socket = socket;
    createInterface({ input: socket })
      .on('error', () => {})
      .on('line', (line) => {
        const message = JSON.parse(line) as Message;
        if (message.event) this.events.emit(message.event, message.data);
        else if (message.id !== undefined) this.#waiting.get(message.id)?.(message);
      });
    socket.once('end', () => socket.destroy());
    socket.once('close', () => {
      for (const answer of this.#waiting.values()) answer({ error: { desc: 'QEMU has ended' } });
    });
  }

  async call<Result = unknown>(execute: string, args: object = {}): Promise<Result> {
    if (this.#socket.destroyed) throw new EcsError('GuestFailed', `${execute}: QEMU has ended`);
    const id = ++this.#lastId;
    this.#socket.write(`${JSON.stringify({ execute, arguments: args, id })}\n`);
    const answer = await new Promise<Message>((resolve) => this.#waiting.set(id, resolve));
    this.#waiting.delete(id);
    if (answer.error) throw new EcsError('GuestFailed', `${execute}: ${answer.error.desc}`);
    return answer.return as Result;
  }
}
