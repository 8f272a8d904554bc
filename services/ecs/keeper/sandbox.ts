/**
 * The namespaces in which one boot of a guest runs, with its helpers: processes, mounts and network. Without root, also a user namespace.
 *
 * Their first process waits at a pipe. When the keeper ends, however it ends, that process ends too, and the kernel kills the others and removes their mounts and
 * devices. So a guest never outlives the server of its disk. A shell around it then deletes what is left on the node.
 */
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmod, chown, readFile } from 'node:fs/promises';
import { createServer, type Server, type Socket } from 'node:net';
import { basename, join } from 'node:path';
import { lastLines } from '../../base/run-program.ts';
import { makeRuntimeDirectory } from '../../base/runtime-directory.ts';
import { EcsError } from '../contract.ts';

export const isRoot = process.getuid?.() === 0;
/** Ordinary users often lack the last two in their PATH. */
export const TOOLS_PATH = `${process.env.PATH ?? '/usr/bin:/bin'}:/usr/sbin:/sbin`;
export const NAMESPACES = [
  ...(isRoot ? [] : ['--user', '--map-root-user']),
  ...['--net', '--ipc', '--mount', '--propagation=slave', '--pid', '--fork', '--kill-child', '--mount-proc'],
];

/** The first process ignores SIGTERM and its like, as the first of every namespace does. */
const GUARD = `trap '' TERM INT HUP PIPE; unshare ${NAMESPACES.join(' ')} sh -c 'echo; read -r _'
rm -rf --one-file-system "$1"; find /sys/fs/cgroup/"$2" /sys/fs/cgroup/*/"$2" -depth -type d -delete 2>/dev/null`;
/** Above the ids that systemd gives to containers. */
const FIRST_USER_ID = 0x7000_0000;

export interface Program {
  readonly process: ChildProcessWithoutNullStreams;
  /** Its exit code, or null after a signal. */
  readonly ended: Promise<number | null>;
  /** An error with the last lines of its standard error. */
  failure(what: string): EcsError;
}

/** Starts a program outside of the keeper's process group, which gets signals that are meant for the keeper, and without the keeper's variables. */
export function startProgram([command, ...args]: readonly string[]): Program {
  const env = { PATH: TOOLS_PATH, LC_ALL: 'C', FEITIAN_LAUNCH_ID: process.env.FEITIAN_LAUNCH_ID };
  const child = spawn(command!, args, { env, cwd: '/', detached: true });
  let said = '';
  child.stdin.on('error', () => {}); // it has ended
  child.stderr.on('data', (chunk) => (said = (said + chunk).slice(-2_000)));
  const ended = new Promise<number | null>((resolve) => {
    child.once('close', resolve).once('error', ({ message }) => {
      said += message;
      resolve(null);
    });
  });
  const failure = (what: string): EcsError => {
    const how = lastLines(said, 2).replaceAll('\n', ' ') || (child.signalCode ?? `exit code ${child.exitCode}`);
    return new EcsError('GuestFailed', `${what}: ${how}`);
  };
  return { process: child, ended, failure };
}

/** Waits for an event of a program. Errors: GuestFailed, if the program ends first. */
export async function whileAlive<T>(program: Program, what: string, event: Promise<T>): Promise<T> {
  return await Promise.race([event, program.ended.then(() => Promise.reject(program.failure(what)))]);
}

export async function childOf(pid: number): Promise<number> {
  const child = Number.parseInt(await readFile(`/proc/${pid}/task/${pid}/children`, 'utf8'), 10);
  if (Number.isNaN(child)) throw new EcsError('GuestFailed', `the child of process ${pid} has ended`);
  return child;
}

export class Sandbox {
  /** For its sockets and mounts. Their paths must be short. */
  readonly directory: string;
  /** Of the first process, as the node sees it. */
  readonly pid: number;
  readonly #guard: Program;
  readonly #closers: (() => unknown)[] = [];
  #isClosed = false;

  private constructor(directory: string, guard: Program, pid: number) {
    this.directory = directory;
    this.#guard = guard;
    this.pid = pid;
  }

  static async open(): Promise<Sandbox> {
    const directory = await makeRuntimeDirectory('feitian-ecs-');
    const guard = startProgram(['sh', '-c', GUARD, 'guard', directory, basename(directory)]);
    await whileAlive(guard, 'its namespaces could not be made', once(guard.process.stdout, 'data'));
    const sandbox = new Sandbox(directory, guard, await childOf(await childOf(guard.process.pid!)));
    await sandbox.share(directory, 0o710);
    return sandbox;
  }

  /** Resolves when it is closed, or its first process was killed. */
  get ended(): Promise<unknown> {
    return this.#guard.ended;
  }

  /** Control groups of this name are deleted with the sandbox. */
  get name(): string {
    return basename(this.directory);
  }

  /** With root: a user and group id that nothing else has, for programs that need no rights. */
  get user(): number | undefined {
    return isRoot ? FIRST_USER_ID + this.pid : undefined;
  }

  at(name: string): string {
    return join(this.directory, name);
  }

  /** Gives `user` the rights of the group in `mode`. */
  async share(path: string, mode: number): Promise<void> {
    if (this.user === undefined) return;
    await chown(path, 0, this.user);
    await chmod(path, mode);
  }

  /** The program is the child of the process that this returns. `beside`: another process in the sandbox, whose mounts and network it gets. */
  start(command: readonly string[], beside = this.pid): Program {
    if (this.#isClosed) throw new EcsError('GuestFailed', 'the guest has ended');
    const user = isRoot ? [] : ['--user', '--preserve-credentials'];
    return startProgram(['nsenter', `--target=${beside}`, ...user, '--net', '--ipc', '--mount', '--pid', '--', ...command]);
  }

  /** Runs a program to its end. Errors: GuestFailed. */
  async run(command: readonly string[], input = '', beside?: number): Promise<void> {
    const program = this.start(command, beside);
    program.process.stdout.resume();
    program.process.stdin.end(input);
    if ((await program.ended) !== 0) throw program.failure('a command has failed');
  }

  /** Listens at a unix socket for programs in the sandbox. @returns its server, which is closed with the sandbox */
  async listen(name: string, onConnection: (socket: Socket) => void = () => {}): Promise<Server> {
    const server = createServer({ allowHalfOpen: true }, (socket) => {
      this.closing(() => socket.destroy());
      onConnection(socket.on('error', () => {}));
    });
    this.closing(() => server.close());
    await once(server.listen(this.at(name)), 'listening');
    await this.share(this.at(name), 0o660);
    return server;
  }

  closing(close: () => unknown): void {
    if (this.#isClosed) close();
    else this.#closers.push(close);
  }

  /** Kills all its processes. Resolves when they are gone. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#guard.process.stdin.destroy();
    for (const close of this.#closers.splice(0)) close();
    await this.#guard.ended;
  }
}
