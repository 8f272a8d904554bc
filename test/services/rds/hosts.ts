/**
 * A cluster of three hosts, each a network namespace with a disk of its own. Nuwa, the masters, Pangu and the router run outside of them. So a host can be
 * cut off, frozen or switched off alone, and its disk can hang. Needs root on Linux.
 */

import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { openSync, readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { connect, createServer, type Server } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type DatabaseStatus, databaseStatus } from '../../../infra/cli/rds/status.ts';
import { readClusterInfo } from '../../../infra/directory/cluster-file.ts';
import { freePort } from '../../../infra/setup/ports.ts';
import { ensureTemporalCli } from '../../../infra/setup/temporal.ts';
import { temporalCommand } from '../../../infra/temporal-server/dev-server.ts';
import { joinSockets } from '../../../services/base/join-sockets.ts';
import { sendSignal } from '../../../services/base/process.ts';
import { joinCluster } from '../../../services/nuwa/client.ts';
import { DatabaseRecords } from '../../../services/rds/client.ts';
import { removeTables } from '../../../services/sandbox/client.ts';
import { eventually } from '../../helpers/eventually.ts';
import { type TestPostgres, withPostgres } from '../../helpers/postgres.ts';
import { COMMAND, feitian } from '../../infra/feitian.ts';

export const HOSTS = ['m1', 'm2', 'm3'];
const DISK_MIB = 3_000;

const run = (...[command, ...args]: string[]): string => execFileSync(command!, args, { encoding: 'utf8', stdio: 'pipe' });
const attempt = (...command: string[]): boolean => {
  try {
    run(...command);
    return true;
  } catch {
    return false;
  }
};

/** Why there can be no such hosts here, if so. */
export function whyNoHosts(): string | undefined {
  if (process.platform !== 'linux' || process.getuid!() !== 0) return 'network namespaces need root on Linux';
  const name = `ftprobe${process.pid}`;
  if (!attempt('ip', 'netns', 'add', name)) return '"ip netns add" fails';
  run('ip', 'netns', 'del', name);
  return attempt('losetup', '--find') && attempt('mkfs.ext4', '-V') ? undefined : 'there are no loop devices, or no mkfs.ext4';
}

export function until<T>(what: string, check: () => Promise<T | undefined | false>, ms = 120_000): Promise<T> {
  const found = async (): Promise<T> => (await check()) || Promise.reject(new Error('no'));
  return eventually(found, ms, 250).catch((last) => {
    throw new Error(`waited ${ms / 1_000} s for ${what}: ${last}`);
  });
}

export type Part = 'tubo' | 'keeper' | 'patroni' | 'postgres';
const PARTS: Record<Part, RegExp> = {
  tubo: /\0run\0tubo\0/,
  keeper: /\0rds\0keep\0/,
  patroni: /launch\.py/,
  postgres: /^(\S*\/)?postgres[:\0]/,
};

export class Hosts {
  readonly dir: string;
  /** The first three numbers of the addresses. The fourth is 1 outside of the hosts. */
  readonly #net = `10.${100 + (process.pid % 100)}.${Math.floor(process.pid / 100) % 256}`;
  readonly #bridge = `ftb${process.pid}`;
  readonly #processes = new Map<string, ChildProcess>();
  #postgres: TestPostgres | undefined;
  #member: ReturnType<typeof joinCluster> | undefined;
  #forwarder: Server | undefined;
  #env: Record<string, string> = {};
  #ports = { nuwa: 0, zookeeper: 0 };

  private constructor(dir: string) {
    this.dir = dir;
  }

  static async start(): Promise<Hosts> {
    const machines = new Hosts(await mkdtemp(join(tmpdir(), 'feitian-machines-')));
    await machines.#start().catch(async (error) => {
      await machines.stop();
      throw error;
    });
    return machines;
  }

  get host(): string {
    return `${this.#net}.1`;
  }

  /** Asks as `feitian rds status` does, without the cost of a process. */
  async status(name: string): Promise<DatabaseStatus> {
    const cluster = await readClusterInfo(this.dir);
    const member = await (this.#member ??= joinCluster({ cluster: cluster.name, nuwa: cluster.nuwa.kuafu, creator: 'test' }));
    return await databaseStatus({ ...member, cluster }, await new DatabaseRecords(member.nuwa).get(name), this.dir);
  }

  /** Runs the command line. @returns its output */
  async feitian(...args: string[]): Promise<string> {
    const { code, stdout, stderr } = await feitian(args, { FEITIAN_DIR: this.dir });
    if (code !== 0) throw new Error(`feitian ${args.join(' ')}: ${stderr}`);
    return stdout;
  }

  /** @default all processes of the host */
  pidsOf(machine: string, part?: Part): number[] {
    const pids = run('ip', 'netns', 'pids', this.#space(machine)).split('\n').filter(Boolean).map(Number);
    const commandOf = (pid: number): string => {
      try {
        return readFileSync(`/proc/${pid}/cmdline`, 'latin1');
      } catch {
        return '';
      }
    };
    return pids.filter((pid) => !part || PARTS[part].test(commandOf(pid)));
  }

  /** @returns the processes that got the signal */
  signal(machine: string, signal: NodeJS.Signals, ...parts: Part[]): number[] {
    const pids = parts.length === 0 ? this.pidsOf(machine) : parts.flatMap((part) => this.pidsOf(machine, part));
    return pids.filter((pid) => sendSignal(pid, signal));
  }

  /** As at a loss of power: nothing leaves the host any more, not even the end of a connection. */
  switchOff(machine: string): void {
    this.setLink(machine, 'down');
    while (this.signal(machine, 'SIGKILL').length > 0);
  }

  switchOn(machine: string): void {
    this.setLink(machine, 'up');
    const own = [
      '--node',
      machine,
      '--rack',
      `rack-${machine}`,
      '--listen',
      `tcp://${this.#address(machine)}:0`,
      '--cpu',
      '2',
      '--memory',
      '4096',
    ];
    this.#spawn(machine, 'ip', ['netns', 'exec', this.#space(machine), ...this.#role(['tubo'], this.diskOf(machine)), ...own]);
  }

  setLink(machine: string, state: 'up' | 'down'): void {
    run('ip', 'link', 'set', this.#space(machine), state);
  }

  /** Drops what a host sends to the other hosts, or to Nuwa. @returns a function that ends this */
  cut(machine: string, from: 'machines' | 'nuwa'): () => void {
    const others = HOSTS.filter((other) => other !== machine);
    const rules =
      from === 'machines'
        ? others.map((other) => ['to', this.#address(other)])
        : Object.values(this.#ports).map((port) => ['to', this.host, 'dport', `${port}`]);
    // The routes of this table lead to a device that takes packets and passes none on.
    const change = (verb: string): void => {
      for (const rule of rules) run('ip', '-n', this.#space(machine), 'rule', verb, ...rule, 'table', '99');
    };
    change('add');
    return () => change('del');
  }

  diskOf(machine: string): string {
    return join(this.dir, machine);
  }

  /** Every write waits, and can't be killed. @returns a function that ends this */
  hangDisk(machine: string): () => void {
    run('fsfreeze', '--freeze', this.diskOf(machine));
    return () => void run('fsfreeze', '--unfreeze', this.diskOf(machine));
  }

  signalNuwa(signal: NodeJS.Signals): void {
    this.#processes.get('nuwa')!.kill(signal);
  }

  startNuwa(): void {
    const { nuwa, zookeeper } = this.#ports;
    const own = ['--listen', `tcp://${this.host}:${nuwa}`, '--zookeeper', `${this.host}:${zookeeper}`];
    this.#spawn('nuwa', process.execPath, [...this.#role(['nuwa'], join(this.dir, 'nuwa')).slice(1), ...own], { FEITIAN_NUWA: '' });
  }

  /** Where the Postgres of a host has its socket, which can be reached also while the host is cut off. */
  socketOf(machine: string): { host: string; port: number } | undefined {
    for (const pid of this.pidsOf(machine, 'patroni'))
      try {
        const host = readlinkSync(`/proc/${pid}/cwd`);
        const port = readdirSync(host)
          .map((name) => Number(/^\.s\.PGSQL\.(\d{5})$/.exec(name)?.[1]))
          .find(Boolean);
        if (port) return { host, port };
      } catch {
        // It has ended.
      }
    return undefined;
  }

  async stop(): Promise<void> {
    await (await this.#member)?.leave();
    for (const child of this.#processes.values()) child.kill('SIGKILL');
    for (const machine of HOSTS) {
      attempt('fsfreeze', '--unfreeze', this.diskOf(machine));
      if (attempt('ip', 'netns', 'pids', this.#space(machine))) this.switchOff(machine);
      attempt('ip', 'netns', 'del', this.#space(machine));
      attempt('umount', '--lazy', this.diskOf(machine));
    }
    attempt('ip', 'link', 'del', this.#bridge);
    await removeTables({ directories: [join(this.dir, 'router')] });
    this.#forwarder?.close();
    await this.#postgres?.stop();
    await rm(this.dir, { recursive: true, force: true, maxRetries: 5 });
  }

  async #start(): Promise<void> {
    this.#connect();
    const [grpc, ui, http, metrics, nuwa, zookeeper, router] = await Promise.all(Array.from({ length: 7 }, freePort));
    this.#ports = { nuwa: nuwa!, zookeeper: zookeeper! };
    const temporal = await temporalCommand((await ensureTemporalCli()).path, join(this.dir, 'temporal.db'), 'default', {
      grpc: grpc!,
      ui: ui!,
      http: http!,
      metrics: metrics!,
    });
    this.#spawn('temporal', temporal.command, temporal.args);
    // Temporal's development server works only at 127.0.0.1.
    this.#forwarder = createServer((near) => joinSockets(near, connect(grpc!, '127.0.0.1'), (side) => side.destroy())).listen(
      grpc!,
      this.host,
    );
    this.#postgres = await withPostgres();
    const info = {
      name: 'local',
      temporal: { address: `${this.host}:${grpc}`, namespace: 'default' },
      postgres: { url: this.#postgres.url },
      nuwa: { kuafu: [`${this.host}:${nuwa}`], zookeeper: [`${this.host}:${zookeeper}`] },
      router: { http: `${this.host}:${router}` },
      nodes: [],
      admin: { keyFile: join(this.dir, 'none') },
    };
    await writeFile(join(this.dir, 'cluster.json'), JSON.stringify(info));
    this.#env = {
      FEITIAN_NUWA: info.nuwa.kuafu[0]!,
      FEITIAN_DATABASE_URL: info.postgres.url,
      TEMPORAL_ADDRESS: info.temporal.address,
      no_proxy: this.host,
    };
    this.startNuwa();
    await until('Temporal and Postgres', async () => (await feitian(['migrate'], this.#env)).code === 0);
    const roles = this.#role(['pangu-master', 'pangu-chunk', 'fuxi-master', 'dayu-master', 'worker', 'router'], join(this.dir, 'masters'));
    this.#spawn('masters', process.execPath, [
      ...roles.slice(1),
      '--node',
      'store',
      '--listen',
      `tcp://${this.host}:0`,
      '--router',
      info.router.http,
      '--router-bypass',
      'off',
    ]);
    // The router that bound programs have on their own host.
    this.#spawn('router', process.execPath, [...this.#role(['router'], join(this.dir, 'router')).slice(1), '--router', '127.0.0.1:0']);
    for (const machine of HOSTS) {
      await this.#mountDisk(machine);
      this.switchOn(machine);
    }
    await until('the nodes', async () => JSON.parse(await this.feitian('fuxi', 'nodes', '--json')).length === HOSTS.length);
  }

  #connect(): void {
    run('ip', 'link', 'add', this.#bridge, 'type', 'bridge');
    run('ip', 'address', 'add', `${this.host}/24`, 'dev', this.#bridge);
    run('ip', 'link', 'set', this.#bridge, 'up');
    for (const machine of HOSTS) {
      const space = this.#space(machine);
      run('ip', 'netns', 'add', space);
      run('ip', 'link', 'add', space, 'master', this.#bridge, 'type', 'veth', 'peer', 'name', 'eth0', 'netns', space);
      const inside = (...args: string[]): string => run('ip', '-n', space, ...args);
      inside('address', 'add', `${this.#address(machine)}/24`, 'dev', 'eth0');
      inside('link', 'add', 'void', 'type', 'veth', 'peer', 'name', 'void-end');
      for (const device of ['lo', 'eth0', 'void', 'void-end']) inside('link', 'set', device, 'arp', device === 'void' ? 'off' : 'on', 'up');
      inside('route', 'add', 'default', 'dev', 'void', 'table', '99');
    }
  }

  async #mountDisk(machine: string): Promise<void> {
    const image = `${this.diskOf(machine)}.img`;
    await mkdir(this.diskOf(machine));
    run('truncate', '-s', `${DISK_MIB}M`, image);
    run('mkfs.ext4', '-q', '-m', '0', image);
    run('mount', '-o', 'loop', image, this.diskOf(machine));
  }

  #role(roles: string[], data: string): string[] {
    return [process.execPath, COMMAND, 'run', ...roles, '--insecure', '--data', data];
  }

  #spawn(name: string, command: string, args: string[], env: Record<string, string> = {}): void {
    const log = openSync(join(this.dir, `${name}.log`), 'a');
    this.#processes.set(name, spawn(command, args, { env: { ...process.env, ...this.#env, ...env }, stdio: ['ignore', log, log] }));
  }

  #space(machine: string): string {
    return `ft${process.pid}${machine}`;
  }

  #address(machine: string): string {
    return `${this.#net}.${11 + HOSTS.indexOf(machine)}`;
  }
}
