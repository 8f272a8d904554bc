/** A database of three instances on three hosts, with writers, and everything that can happen to it. */
import { setTimeout as delay } from 'node:timers/promises';
import type { DatabaseStatus } from '../../../infra/cli/rds/status.ts';
import { databasePrograms } from '../../../infra/setup/database-programs.ts';
import { sendSignal } from '../../../services/base/process.ts';
import { HOSTS, Hosts, type Part, until } from './hosts.ts';
import { query, Writers } from './writers.ts';

export type Target = 'primary' | 'synchronous' | 'other';
/** Begins a fault on a host. @returns what ends it */
export type Fault = (machines: Hosts, machine: string) => () => void;

const kill =
  (part: Part): Fault =>
  (machines, machine) => {
    machines.signal(machine, 'SIGKILL', part);
    return () => part === 'tubo' && machines.switchOn(machine);
  };

const freeze =
  (...parts: Part[]): Fault =>
  (machines, machine) => {
    const pids = machines.signal(machine, 'SIGSTOP', ...parts);
    return () => pids.map((pid) => sendSignal(pid, 'SIGCONT'));
  };

export const FAULTS = {
  'kill Postgres': kill('postgres'),
  'kill Patroni': kill('patroni'),
  'kill the keeper': kill('keeper'),
  'kill the agent': kill('tubo'),
  'freeze Postgres': freeze('postgres'),
  'freeze Patroni': freeze('patroni'),
  'freeze Patroni and the keeper': freeze('patroni', 'keeper'),
  'freeze the machine': freeze(),
  'switch off the machine': (machines, machine) => {
    machines.switchOff(machine);
    return () => machines.switchOn(machine);
  },
  'hang the disk': (machines, machine) => machines.hangDisk(machine),
  'cut off the machine': (machines, machine) => {
    machines.setLink(machine, 'down');
    return () => machines.setLink(machine, 'up');
  },
  'cut the machine from the others': (machines, machine) => machines.cut(machine, 'machines'),
  'cut the machine from Nuwa': (machines, machine) => machines.cut(machine, 'nuwa'),
  'kill Nuwa': (machines) => {
    machines.signalNuwa('SIGKILL');
    return () => machines.startNuwa();
  },
  'freeze Nuwa': (machines) => {
    machines.signalNuwa('SIGSTOP');
    return () => machines.signalNuwa('SIGCONT');
  },
} satisfies Record<string, Fault>;
export type FaultName = keyof typeof FAULTS;

/** Writes may go on at first, and stop only when a lock or a session has run out. So these faults last longer than Patroni's lock. */
const LASTING: readonly FaultName[] = [
  'freeze Patroni',
  'freeze Patroni and the keeper',
  'cut the machine from Nuwa',
  'kill Nuwa',
  'freeze Nuwa',
];
const LASTING_MS = 22_000;

export class Victim {
  readonly machines: Hosts;
  readonly url: string;
  readonly writers: Writers;
  #directUrl: string | undefined;

  private constructor(machines: Hosts, url: string) {
    this.machines = machines;
    this.url = url;
    const direct = HOSTS.map((machine) => () => {
      const socket = machines.socketOf(machine);
      return socket && { ...socket, user: 'postgres', database: 'shop' };
    });
    this.writers = new Writers(url, direct);
    this.writers.addBound(url.replace(machines.host, '127.0.0.1'));
    this.writers.addListed(() => this.#directUrl);
  }

  static async start(): Promise<Victim> {
    // The hosts reach no package index, so they find what is installed from here.
    const programs = databasePrograms('this machine');
    await Promise.all([programs.patroni(), programs.postgres({ version: 18, tools: true })]);
    const machines = await Hosts.start();
    try {
      const url = (await machines.feitian('rds', 'create', 'shop', '--instances', '3', '--disk', '2GiB')).trim();
      await query(url, 'create table rows (id int primary key)');
      return new Victim(machines, url);
    } catch (error) {
      await machines.stop();
      throw error;
    }
  }

  status(): Promise<DatabaseStatus> {
    return this.machines.status('shop');
  }

  /** Waits until nothing is wrong. @returns the host of each role */
  whole(): Promise<Record<Target, string>> {
    return until('a whole database', async () => {
      const { state, primary, instances, problems } = await this.status();
      if (state !== 'ready') throw new Error(JSON.stringify(problems));
      const standbys = instances.find(({ node }) => node === primary)!.standbys!;
      const [synchronous, other] = [true, false].map((is) => standbys.find(({ isSynchronous }) => isSynchronous === is)!.node);
      return { primary: primary!, synchronous: synchronous!, other: other! };
    });
  }

  async writesAgain(): Promise<void> {
    const nowMs = performance.now();
    await until('writes', async () => this.writers.hasWrittenSince(nowMs), 90_000);
  }

  /** Keeps a fault until writes are back in spite of it. `during` runs before it ends. @returns the longest time without writes, until all is whole again */
  async suffer(name: FaultName, target: Target, during?: (machine: string) => Promise<void>): Promise<number> {
    // From now on, so that late effects of the fault before count too.
    const beganMs = performance.now();
    const machine = (await this.whole())[target];
    this.#directUrl = (await this.machines.feitian('rds', 'url', 'shop', '--direct')).trim();
    await until('writes past the router', async () => this.writers.hasBypassedSince(beganMs));
    await this.writesAgain();
    const end = FAULTS[name](this.machines, machine);
    try {
      await delay(LASTING.includes(name) && target === 'primary' ? LASTING_MS : 1_000);
      await this.writesAgain();
      await during?.(machine);
    } finally {
      end();
    }
    await this.whole();
    await this.writesAgain();
    return this.writers.longestGapMs(beganMs);
  }

  async stop(): Promise<void> {
    await this.writers.stop();
    await this.machines.stop();
  }
}
