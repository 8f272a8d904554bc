/**
 * A fork server that starts the commands of a container, one at a time. Forking Node copies its page tables, which takes several times as long as a
 * short command, so a small Perl process forks instead. Unlike a shell, Perl adds no environment variables, and distinguishes an exit code from a
 * signal and from a missing program.
 *
 * Each command gets new pipes. Perl creates them, and this process opens its ends through /proc. Without Perl or /proc, Node spawns the commands.
 * Their streams are then sockets, which Linux can't open as /dev/stdin.
 */
import { type ChildProcessByStdio, spawn } from 'node:child_process';
import { closeSync, constants, fchownSync, openSync, readFileSync } from 'node:fs';
import { Socket } from 'node:net';
import { constants as system } from 'node:os';
import { createInterface } from 'node:readline';
import type { Readable, Writable } from 'node:stream';
import { getSystemErrorName } from 'node:util';
import { sendSignal } from '../../../base/process.ts';
import { ownPids } from '../isolation/guard.ts';
import { type CommandProcess, type CommandStart, type CommandUser, type Exit, spawnCommand } from './command-process.ts';

export class ForkServer {
  readonly #onLost: () => void;
  #perl: ChildProcessByStdio<Writable, Readable, null> | undefined;
  #lines: AsyncIterator<string> | undefined;
  #isAvailable = process.platform === 'linux';
  #hasStarted = false;

  /** `onLost` is called if the fork server dies, because the exit status of its command is then lost. */
  constructor(onLost: () => void) {
    this.#onLost = onLost;
  }

  /**
   * Starts a command. The previous command must have exited.
   * @param pipeOwner the user that the program will run as. Only a pipe's owner can open it as /dev/stdin.
   */
  async start(start: CommandStart, user: CommandUser = {}, pipeOwner?: number): Promise<CommandProcess> {
    const { command, directory, env, hasInput } = start;
    const words = [Number(hasInput), user.uid ?? 0, directory, command.length, ...command, ...Object.entries(env).flat()].map(String);
    // The protocol can't carry NUL, so such a command goes to Node, which rejects it with a clear message.
    const pipes = this.#isAvailable && !words.some((word) => word.includes('\0')) && (await this.#openPipes(hasInput, pipeOwner));
    if (!pipes) return spawnCommand(start, user);
    this.#hasStarted = true;
    const request = words.join('\0');
    this.#perl!.stdin.write(`${Buffer.byteLength(request)}\n${request}`);
    const pid = (await this.#readNumbers())[0] || undefined;
    const [stdout, stderr, stdin = null] = pipes.map((fd, i) => new Socket({ fd, readable: i < 2, writable: i === 2 }));
    let isOver = false;
    const exited = this.#readNumbers().then(([status, errno]) => {
      isOver = true;
      stdin?.destroy();
      return exitOf(status!, errno!, command[0]!);
    });
    return { pid, stdin, stdout: stdout!, stderr: stderr!, exited, kill: () => isOver || !pid || sendSignal(pid, 'SIGKILL') };
  }

  /** Ends the server. Node spawns all later commands. */
  close(): void {
    this.#isAvailable = false;
    this.#perl?.stdin.destroy();
  }

  /** @returns the runner's ends of stdout, stderr and stdin, or undefined if the fork server is unavailable */
  async #openPipes(hasInput: boolean, owner: number | undefined): Promise<number[] | undefined> {
    const opened: number[] = [];
    try {
      const { pid } = (this.#perl ??= this.#spawn());
      const [feed, drain, listen] = await this.#readNumbers();
      for (const fd of hasInput ? [drain, listen, feed] : [drain, listen])
        opened.push(openSync(`/proc/${pid}/fd/${fd}`, (fd === feed ? constants.O_WRONLY : constants.O_RDONLY) | constants.O_NONBLOCK));
      if (owner !== undefined) for (const fd of opened) fchownSync(fd, owner, owner);
      return opened;
    } catch {
      for (const fd of opened) closeSync(fd);
      this.close();
      return undefined;
    }
  }

  #spawn(): ChildProcessByStdio<Writable, Readable, null> {
    const script = readFileSync(new URL('fork-server.pl', import.meta.url), 'utf8');
    const perl = spawn('perl', ['-e', script], { cwd: '/', env: { PATH: process.env.PATH }, stdio: ['pipe', 'pipe', 'ignore'] });
    perl.stdin.on('error', () => {});
    perl.on('error', () => {}).once('exit', () => this.#isAvailable && this.#hasStarted && this.#onLost());
    if (perl.pid !== undefined) ownPids.add(perl.pid);
    this.#lines = createInterface({ input: perl.stdout })[Symbol.asyncIterator]();
    return perl;
  }

  async #readNumbers(): Promise<number[]> {
    const { done, value } = await this.#lines!.next();
    if (done) throw new Error('the process that starts commands has ended');
    return value.split(' ').map(Number);
  }
}

function exitOf(status: number, errno: number, program: string): Exit {
  if (errno !== 0) {
    const code = getSystemErrorName(-errno);
    throw Object.assign(new Error(`spawn ${program} ${code}`), { code });
  }
  const signal = status & 0x7f;
  if (signal === 0) return { exitCode: status >> 8, signal: null };
  return { exitCode: null, signal: Object.entries(system.signals).find(([, number]) => number === signal)?.[0] ?? `signal ${signal}` };
}
