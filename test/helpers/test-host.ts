/**
 * One host of a test (hosts.ts). It shares the computer's file system and host name. Each power-on gives it new network, process and IPC namespaces,
 * so sockets and firewall rules are lost with the power, and process ids are used again. The page cache is not lost.
 */
import { type ChildProcessWithoutNullStreams, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { COMMAND, type Ended } from '../infra/feitian.ts';
import { shareOneWeight } from './cpu-weight.ts';

export const ip = (...args: string[]): string => execFileSync('ip', args, { encoding: 'utf8', stdio: 'pipe' });

/**
 * Process 1 of a host. It sends each signal that it reads to all processes of its namespace. It exits when its input closes, as it does when the test
 * dies, and then the kernel kills the others.
 */
const INIT = `[ $$ = 1 ] && mount -t tmpfs tmpfs /dev/shm && mount -t tmpfs -o X-mount.mkdir,mode=755 tmpfs /run/feitian || exit 1
echo
while read -r signal; do kill -s "$signal" -- -1; echo; done`;

export interface TestNetwork {
  bridge: string;
  /** The first three numbers of the addresses. */
  subnet: string;
  /** Contains the directories of the hosts. */
  dir: string;
}

export interface Started {
  child: ChildProcessWithoutNullStreams;
  ended: Promise<Ended>;
}

export class TestHost {
  readonly name: string;
  readonly address: string;
  readonly dir: string;
  /** Added to the environment of every command. */
  readonly env: Record<string, string>;
  /** The entry point of the copy of Feitian that is installed here. */
  program: string = COMMAND;
  readonly #bridge: string;
  readonly #link: string;
  readonly #mac: string;
  readonly #children = new Set<ChildProcessWithoutNullStreams>();
  #init: { child: ChildProcessWithoutNullStreams; pid: string } | undefined;

  constructor(number: number, { bridge, subnet, dir }: TestNetwork) {
    this.name = `h${number}`;
    this.address = `${subnet}.${10 + number}`;
    this.dir = join(dir, this.name);
    this.env = { NO_COLOR: '1', FEITIAN_DIR: this.dir };
    this.#bridge = bridge;
    this.#link = `${bridge}-${number}`;
    this.#mac = `02:00:00:00:00:${10 + number}`;
  }

  get hasPower(): boolean {
    return this.#init !== undefined;
  }

  /** Leaves the host with a network and nothing running. */
  async powerOn(): Promise<void> {
    if (this.#init) return;
    const child = spawn('unshare', ['--net', '--ipc', '--pid', '--fork', '--mount-proc', 'bash', '--norc', '-c', INIT], { detached: true });
    await firstLineOf(collect(child));
    const pid = execFileSync('pgrep', ['-P', `${child.pid}`], { encoding: 'utf8' }).trim();
    this.#init = { child, pid };
    ip('link', 'add', this.#link, 'up', 'master', this.#bridge, 'type', 'veth', 'peer', 'name', 'eth0', 'address', this.#mac, 'netns', pid);
    await this.shell(`ip address add ${this.address}/24 dev eth0; ip link set lo up; ip link set eth0 up`);
    // For a person who wants to look around on the host while the test runs.
    writeFileSync(`${this.dir}.sh`, `#!/bin/sh\nFEITIAN_DIR=${this.dir} exec ${this.#enter().join(' ')} "$@"\n`, { mode: 0o755 });
  }

  /** Linux shares the CPU by session, so each command gets one, as it would on a host of its own. */
  spawn(command: readonly string[], env: Record<string, string> = {}): Started {
    const child = spawn('setpriv', ['--pdeathsig', 'KILL', ...this.#enter(), ...command], {
      env: { ...process.env, ...this.env, ...env },
      detached: true,
    });
    child.stdin.end();
    this.#children.add(child);
    child.once('exit', () => this.#children.delete(child));
    return collect(child);
  }

  /** @returns what the commands print. Rejects if one fails. */
  async shell(commands: string): Promise<string> {
    return this.#outputOf(commands, await this.spawn(['sh', '-ec', commands]).ended);
  }

  /** Runs the `feitian` command, which may fail. */
  run(args: readonly string[], env: Record<string, string> = {}): Promise<Ended> {
    return this.spawn([process.execPath, this.program, ...args], env).ended;
  }

  /** @returns the command's output. Rejects if it fails. */
  async feitian(...args: string[]): Promise<string> {
    return this.#outputOf(`feitian ${args.join(' ')}`, await this.run(args));
  }

  /** @returns the arguments with which other hosts join */
  async init(...flags: string[]): Promise<string[]> {
    return JSON.parse(await this.#setUp(['init', ...flags])).join;
  }

  async join(args: readonly string[], ...flags: string[]): Promise<void> {
    await this.#setUp([...args, ...flags]);
  }

  /** Starts what systemd would start. Doesn't wait until the host is ready. */
  async boot(): Promise<void> {
    await this.powerOn();
    this.#startAgent(['agent']);
  }

  /** As at a loss of power: nothing leaves the host any more, not even the end of a connection. */
  async kill(): Promise<void> {
    if (!this.#init) return;
    const { child } = this.#init;
    this.#init = undefined;
    ip('link', 'del', this.#link);
    child.stdin.end();
    this.#resumeChildren();
    await once(child, 'exit');
  }

  /** Stops all processes. The kernel still accepts connections and acknowledges data, so only timeouts show the fault. */
  freeze(): Promise<void> {
    return this.#signal('STOP');
  }

  async thaw(): Promise<void> {
    await this.#signal('CONT');
    this.#resumeChildren();
  }

  /** Drops all packets from and to the host, whose link stays up. */
  cut(): void {
    ip('link', 'set', this.#link, 'nomaster');
  }

  heal(): void {
    ip('link', 'set', this.#link, 'master', this.#bridge);
  }

  /** Keeps the host from taking the CPU time of the others, which real hosts don't share. @returns a function that ends this */
  yieldProcessors(): () => void {
    return shareOneWeight(this.#init!.pid);
  }

  /** Leaves an empty host with the same address. */
  async wipe(): Promise<void> {
    await this.kill();
    await collect(spawn('rm', ['-rf', this.dir])).ended;
    await this.powerOn();
  }

  #setUp(args: string[]): Promise<string> {
    const name = args.includes('--host') ? [] : ['--host', this.name];
    return firstLineOf(this.#startAgent([...args, ...name, '--address', this.address, '--foreground', '--json']));
  }

  #startAgent(args: string[]): Started {
    const started = this.spawn([process.execPath, this.program, ...args, '--dir', this.dir]);
    for (const stream of [started.child.stdout, started.child.stderr]) stream.on('data', (text) => appendFileSync(`${this.dir}.log`, text));
    return started;
  }

  #enter(): string[] {
    if (!this.#init) throw new Error(`${this.name} has no power`);
    return ['nsenter', '--target', this.#init.pid, '--net', '--ipc', '--pid', '--mount', '--wd'];
  }

  async #signal(signal: 'STOP' | 'CONT'): Promise<void> {
    const { stdin, stdout } = this.#init!.child;
    stdin.write(`${signal}\n`);
    await once(stdout, 'data');
  }

  /** nsenter stops itself when its command is stopped. */
  #resumeChildren(): void {
    for (const child of this.#children) child.kill('SIGCONT');
  }

  #outputOf(command: string, { code, stdout, stderr }: Ended): string {
    if (code !== 0) throw new Error(`${command} failed on ${this.name}:\n${stdout}${stderr}`);
    return stdout;
  }
}

function collect(child: ChildProcessWithoutNullStreams): Started {
  const output = { stdout: '', stderr: '' };
  for (const name of ['stdout', 'stderr'] as const)
    child[name].setEncoding('utf8').on('data', (text: string) => {
      output[name] += text;
    });
  return { child, ended: once(child, 'close').then(([code, signal]) => ({ code, signal, ...output })) };
}

function firstLineOf({ child, ended }: Started): Promise<string> {
  return new Promise((resolve, reject) => {
    createInterface(child.stdout).once('line', resolve);
    ended.then(({ code, stderr }) => reject(new Error(`${child.spawnargs.join(' ')} exited with ${code}:\n${stderr}`)), reject);
  });
}
