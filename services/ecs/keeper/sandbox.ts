/**
 * The pid, mount and network namespaces in which one boot of a guest runs with its helpers. Without root, also a user namespace.
 *
 * Their init process blocks on a pipe from the keeper. When the keeper exits, for any reason, init exits too, and the kernel kills the other
 * processes and removes their mounts and devices. So a guest never outlives the keeper, which serves its disk. A wrapper shell then cleans up the
 * node.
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
/** Ordinary users often lack the `sbin` directories in their PATH. */
export const TOOLS_PATH = `${process.env.PATH ?? '/usr/bin:/bin'}:/usr/sbin:/sbin`;
export const NAMESPACES = [
  ...(isRoot ? [] : ['--user', '--map-root-user']),
  ...['--net', '--ipc', '--mount', '--propagation=slave', '--pid', '--fork', '--kill-child', '--mount-proc'],
];

/** The wrapper shell, or guard. Init needs no trap: like every pid 1, it ignores SIGTERM and similar signals. */
const GUARD = `trap '' TERM INT HUP PIPE; unshare ${NAMESPACES.join(' ')} sh -c 'echo; read -r _'
rm -rf --one-file-system "$1"; find /sys/fs/cgroup/"$2" /sys/fs/cgroup/*/"$2" -depth -type d -delete 2>/dev/null`;
/** Above the user ids that systemd gives to containers. */
const FIRST_USER_ID = 0x7000_0000;

export interface Program {
  readonly process: ChildProcessWithoutNullStreams;
  /** The exit code, or null after a signal. */
  readonly ended: Promise<number | null>;
  /** Builds an error from the last lines of stderr. */
  failure(what: string): EcsError;
}

/** Starts a program in its own process group, so that it gets no signals meant for the keeper, and without the keeper's environment. */
export function startProgram([command, ...args]: readonly string[], gid?: number): Program {
  const env = { PATH: TOOLS_PATH, LC_ALL: 'C', FEITIAN_LAUNCH_ID: process.env.FEITIAN_LAUNCH_ID };
  const child = spawn(command!, args, { env, gid, cwd: '/', detached: true });
  let stderr = '';
  child.stdin.on('error', () => {}); // the program has exited
  child.stderr.on('data', (chunk) => (stderr = (stderr + chunk).slice(-2_000)));
  const ended = new Promise<number | null>((resolve) => {
    child.once('close', resolve).once('error', ({ message }) => {
      stderr += message;
      resolve(null);
    });
  });
  const failure = (what: string): EcsError => {
    const how = lastLines(stderr, 2).replaceAll('\n', ' ') || (child.signalCode ?? `exit code ${child.exitCode}`);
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
  /** Holds the sandbox's sockets and mounts, whose paths must be short. */
  readonly directory: string;
  /** Pid of the init process, in the node's namespace. */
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

  /** Resolves when the sandbox is closed, or its init process is killed. */
  get ended(): Promise<unknown> {
    return this.#guard.ended;
  }

  /** Control groups of this name are deleted with the sandbox. */
  get name(): string {
    return basename(this.directory);
  }

  /** With root: a unique user and group id for unprivileged programs. */
  get user(): number | undefined {
    return isRoot ? FIRST_USER_ID + this.pid : undefined;
  }

  at(name: string): string {
    return join(this.directory, name);
  }

  /** Makes `user` the group of `path`, and sets its mode. */
  async share(path: string, mode: number): Promise<void> {
    if (this.user === undefined) return;
    await chown(path, 0, this.user);
    await chmod(path, mode);
  }

  /** Starts a program as a child of the returned `nsenter` process. `targetPid`: the sandbox process whose mounts and network it shares. */
  start(command: readonly string[], targetPid = this.pid): Program {
    if (this.#isClosed) throw new EcsError('GuestFailed', 'the guest has ended');
    const user = isRoot ? [] : ['--user', '--preserve-credentials'];
    return startProgram(['nsenter', `--target=${targetPid}`, ...user, '--net', '--ipc', '--mount', '--pid', '--', ...command]);
  }

  /** Runs a program to its end. Errors: GuestFailed. */
  async run(command: readonly string[], input = '', targetPid?: number): Promise<void> {
    const program = this.start(command, targetPid);
    program.process.stdout.resume();
    program.process.stdin.end(input);
    if ((await program.ended) !== 0) throw program.failure('a command has failed');
  }

  /** Listens on a unix socket for programs in the sandbox. @returns the server, which is closed with the sandbox */
  async listen(name: string, onConnection: (socket: Socket) => void = () => {}): Promise<Server> {
    const server = createServer({ allowHalfOpen: true }, (socket) => {
      this.addCleanup(() => socket.destroy());
      onConnection(socket.on('error', () => {}));
    });
    this.addCleanup(() => server.close());
    await once(server.listen(this.at(name)), 'listening');
    await this.share(this.at(name), 0o660);
    return server;
  }

  addCleanup(close: () => unknown): void {
    if (this.#isClosed) close();
    else this.#closers.push(close);
  }

  /** Kills all processes in the sandbox. Resolves when they have exited. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#guard.process.stdin.destroy();
    for (const close of this.#closers.splice(0)) close();
    await this.#guard.ended;
  }
}
