/**
 * Sits between the socket and the driver, for two things that the driver can't do. It passes on the data of COPY in whole blocks, where the driver
 * makes a buffer and an event for each row. And it keeps the type modifiers of result columns, such as the scale of a numeric.
 */
import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { type PeerCertificate, TLSSocket } from 'node:tls';
import type { WriteRows } from '../stream-rows.ts';

const HEADER_BYTES = 5;
const [COPY_OUT, COPY_DATA, COPY_DONE, ROW_DESCRIPTION] = Buffer.from('HdcT');
const EMPTY: Buffer = Buffer.alloc(0);

export interface ResultField {
  name: string;
  typeId: number;
  modifier: number;
}

export class MessageTap extends Duplex {
  /** Gets the data of COPY TO STDOUT, which to the driver is a statement without rows. */
  copyTarget: WriteRows | undefined;
  readonly #socket: Socket;
  #description: Buffer[] = [];
  #partialHeader = EMPTY;
  /** The type of the current message, and how many of its bytes are still to come. */
  #type = 0;
  #remaining = 0;

  constructor(socket: Socket) {
    super();
    this.#socket = socket;
    socket.on('data', (block) => this.#receive(block));
    socket.on('error', () => {}).on('close', () => this.destroy());
  }

  /** The columns of the latest result. */
  get fields(): ResultField[] {
    const message = Buffer.concat(this.#description);
    let at = HEADER_BYTES + 2;
    return Array.from({ length: message.readUInt16BE(HEADER_BYTES) }, () => {
      const end = message.indexOf(0, at);
      const name = message.toString('utf8', at, end);
      at = end + 19;
      return { name, typeId: message.readUInt32BE(end + 7), modifier: message.readInt32BE(end + 13) };
    });
  }

  /** The driver calls this for channel binding. */
  getPeerCertificate(): PeerCertificate | undefined {
    return this.#socket instanceof TLSSocket ? this.#socket.getPeerCertificate() : undefined;
  }

  override _read(): void {}

  override _write(bytes: Buffer, _: string, done: (error?: Error | null) => void): void {
    // A write after the end would destroy the socket before the server has closed its side.
    if (this.#socket.writable) this.#socket.write(bytes, () => done());
  }

  #receive(received: Buffer): void {
    const block = this.#partialHeader.length === 0 ? received : Buffer.concat([this.#partialHeader, received]);
    let [type, remaining, at, copied] = [this.#type, this.#remaining, 0, 0];
    while (at < block.length) {
      const start = at;
      if (remaining === 0) {
        if (block.length - at < HEADER_BYTES) break;
        type = block[at]!;
        remaining = Math.max(0, block.readInt32BE(at + 1) - 4);
        at += HEADER_BYTES;
        if (type === ROW_DESCRIPTION) this.#description = [];
      }
      const end = Math.min(block.length, at + remaining);
      if (type === COPY_DATA) {
        block.copyWithin(copied, at, end);
        copied += end - at;
      } else if (!this.copyTarget || (type !== COPY_OUT && type !== COPY_DONE)) {
        const bytes = Buffer.from(block.subarray(start, end));
        if (type === ROW_DESCRIPTION) this.#description.push(bytes);
        this.push(bytes);
      }
      remaining -= end - at;
      at = end;
    }
    [this.#type, this.#remaining, this.#partialHeader] = [type, remaining, block.subarray(at)];
    if (copied > 0) this.copyTarget?.(block.subarray(0, copied), this.#socket);
  }
}
