/**
 * Lets root open connections as a sandbox user. The firewall goes by the user who has created a socket, whichever process has it later. So a child
 * process resolves the name, connects, and passes the socket back. It sees none of the data.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import type { Socket } from 'node:net';
import type { Dial } from './contract.ts';

/** A paused socket reads nothing, which the child would otherwise do until it learns that the socket has arrived. */
const PROGRAM = `
const { connect } = require('node:net');
const uid = Number(process.argv[1]);
process.setgroups([]);
process.setgid(uid);
process.setuid(uid);
process.on('disconnect', () => process.exit());
process.on('message', ({ id, host, port, timeoutMs }) => {
  const socket = connect({ host, port }).pause();
  const timer = setTimeout(() => socket.destroy(new Error('ETIMEDOUT')), timeoutMs);
  socket.on('error', ({ message, code = message }) => process.send({ id, code }));
  socket.on('connect', () => {
    clearTimeout(timer);
    process.send({ id }, socket);
  });
});`;

type Settle = (code: string | undefined, socket?: Socket) => void;

/** The child starts at the first use, and again if it has died. */
export class UserDialer {
  readonly #uid: number;
  readonly #waiting = new Map<number, Settle>();
  #child: ChildProcess | undefined;
  #lastId = 0;

  /** @param uid a user that runs nothing else */
  constructor(uid: number) {
    this.#uid = uid;
  }

  readonly dial: Dial<Socket> = (host, port, timeoutMs) =>
    new Promise((resolve, reject) => {
      const id = ++this.#lastId;
      this.#waiting.set(id, (code, socket) => {
        this.#waiting.delete(id);
        if (socket) resolve(socket);
        else reject(new Error(code));
      });
      this.#child ??= this.#start();
      this.#child.send({ id, host, port, timeoutMs }, () => {}); // its exit reports a failure
    });

  close(): void {
    this.#child?.kill('SIGKILL');
  }

  #start(): ChildProcess {
    const child = spawn(process.execPath, ['-e', PROGRAM, `${this.#uid}`], {
      cwd: '/',
      env: {},
      stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
    });
    child.on('message', ({ id, code }: { id: number; code?: string }, socket?: Socket) => {
      const settle = this.#waiting.get(id);
      if (settle) settle(code, socket);
      else socket?.destroy();
    });
    const onEnd = (): void => {
      if (this.#child !== child) return;
      this.#child = undefined;
      for (const settle of this.#waiting.values()) settle('the process that opens connections has ended');
    };
    return child.on('error', onEnd).on('exit', onEnd);
  }
}
