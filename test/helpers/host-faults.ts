/** Takes hosts of a cluster away under the workload. For test/cluster/hosts/hosts.test.ts and the soak `hosts`. */
import assert from 'node:assert/strict';
import { preparePostgresHost } from '../../infra/postgres/on-host.ts';
import { prepareTemporalHost } from '../../infra/temporal-server/on-host.ts';
import type { Random } from '../../services/base/random.ts';
import { PORTS } from '../../services/hosts/contract.ts';
import type { ClusterReport } from '../../services/hosts/status-contract.ts';
import { eventually } from './eventually.ts';
import type { TestHosts } from './hosts.ts';
import type { TestHost } from './test-host.ts';
import { DATABASE } from './workload/app.ts';
import { type Figures, Workload } from './workload/workload.ts';

export const FAULTS = ['kill', 'freeze', 'cut'] as const;
export type Fault = (typeof FAULTS)[number];

const RECOVERY_SECONDS_MAX = 60;
/** After a cut between two hosts, one of them must first isolate itself. */
export const LINK_RECOVERY_SECONDS_MAX = 120;
const WHOLE_MS_MAX = 300_000;
/** Each `status` costs seconds of CPU time, which a returning host needs. */
const STATUS_PAUSE_MS = 10_000;

/** Each host offers more than its share of the processors, so that jobs fit beside the services. */
export const HOST_FLAGS = ['--no-monitoring', '--cpu', '4', '--memory', '4096'];

/** The hosts have no route to a package registry. */
export async function fetchPrograms(): Promise<void> {
  await Promise.all([preparePostgresHost(), prepareTemporalHost()]);
}

export function shuffled<T>(items: readonly T[], random: Random): T[] {
  const rest = [...items];
  return items.map(() => rest.splice(random.int(rest.length), 1)[0]!);
}

export async function reportOf(host: TestHost): Promise<ClusterReport> {
  const { stdout, stderr } = await host.run(['status', '--json']);
  assert.ok(stdout, stderr);
  return JSON.parse(stdout);
}

/** Waits until the cluster and the workload's database survive the loss of a host. */
export function untilWhole(host: TestHost): Promise<ClusterReport> {
  const check = async (): Promise<ClusterReport> => {
    const report = await reportOf(host);
    const { survives, problems, exceptions } = report;
    assert.ok(survives === 1 && !exceptions.some((each) => each.includes(DATABASE)), JSON.stringify({ survives, problems, exceptions }));
    return report;
  };
  return eventually(check, WHOLE_MS_MAX, STATUS_PAUSE_MS);
}

export const isIsolated = async (host: TestHost): Promise<boolean> =>
  (await host.shell('PATH=$PATH:/usr/sbin nft list tables')).includes('-isolation');

/** @returns the one of these hosts that isolates itself */
export function untilIsolated(hosts: readonly TestHost[]): Promise<TestHost> {
  const find = async (): Promise<TestHost> => {
    for (const host of hosts) if (await isIsolated(host)) return host;
    throw new Error('no host has isolated itself');
  };
  return eventually(find, LINK_RECOVERY_SECONDS_MAX * 1_000, 1_000);
}

export const lateOf = (seconds: Figures, secondsMax = RECOVERY_SECONDS_MAX): [string, number][] =>
  Object.entries(seconds).filter(([, each]) => each > secondsMax);

const describeFigures = (figures: Figures, unit = ''): string =>
  Object.entries(figures)
    .map(([name, figure]) => `${name} ${figure}${unit}`)
    .join(', ');

export class HostFaults {
  readonly members: readonly TestHost[];
  readonly workload: Workload;
  readonly #hosts: TestHosts;
  readonly #say: (line: string) => void;
  #undo: (() => Promise<unknown>) | undefined;

  private constructor(hosts: TestHosts, workload: Workload, say: (line: string) => void) {
    this.members = [...hosts.all];
    this.workload = workload;
    this.#hosts = hosts;
    this.#say = (line) => say(`${new Date().toISOString().slice(11, 19)} ${line}`);
  }

  static async start(hosts: TestHosts, say: (line: string) => void): Promise<HostFaults> {
    await untilWhole(hosts.all[0]!);
    return new HostFaults(hosts, await Workload.start([...hosts.all]), say);
  }

  /** Measures the recovery and verifies the data while the host is away. @returns the seconds of each load */
  async takeAway(host: TestHost, fault: Fault): Promise<Figures> {
    const { duties } = (await untilWhole(host)).hosts.find(({ address }) => address === host.address)!;
    await this.workload.begin();
    this.#say(`${fault} ${host.name} (${duties.join(', ')})`);
    this.#undo = await this.#inflict(host, fault);
    this.workload.use(this.members.filter((other) => other !== host));
    return await this.#recover();
  }

  /** Cuts two hosts from each other, and goes on as `takeAway` with the one that isolates itself. @returns the seconds since the cut */
  async cutLink(a: TestHost, b: TestHost): Promise<Figures> {
    const { hosts } = await untilWhole(a);
    await this.workload.begin();
    const describe = (host: TestHost): string =>
      `${host.name} (${hosts.find(({ address }) => address === host.address)!.duties.join(', ')})`;
    this.#say(`cut ${describe(a)} from ${describe(b)}`);
    const heal = await this.#hosts.partition(a, [b]);
    const cutAtMs = performance.now();
    const isolated = await untilIsolated([a, b]);
    const restoreWeight = isolated.yieldProcessors();
    this.#undo = () => heal().finally(restoreWeight);
    this.#say(`  ${isolated.name} has isolated itself`);
    this.workload.use(this.members.filter((other) => other !== isolated));
    const seconds = await this.#recover(Math.round((performance.now() - cutAtMs) / 1_000));
    const isExplained = async (): Promise<void> => {
      const { isAvailable, problems } = await reportOf(isolated === a ? b : a);
      assert.ok(isAvailable && problems.some(({ problem }) => problem.includes('has isolated itself')), JSON.stringify(problems));
    };
    await eventually(isExplained, WHOLE_MS_MAX, STATUS_PAUSE_MS);
    return seconds;
  }

  async bringBack(): Promise<void> {
    await this.#undo!();
    this.workload.use(this.members);
  }

  /** Each host comes back when the agent of the one before waits for the others, or runs. */
  async losePower(order: readonly TestHost[]): Promise<void> {
    await untilWhole(order[0]!);
    await this.workload.begin();
    this.#say(`all lose power, and boot in the order ${order.map(({ name }) => name).join(', ')}`);
    for (const host of order) host.cut();
    await Promise.all(order.map((host) => host.kill()));
    for (const host of order) {
      await host.boot();
      await eventually(() => host.shell(`ss -ltnH 'sport = ${PORTS.nuwa}' | grep .`), WHOLE_MS_MAX, 500);
    }
    await this.#recover();
  }

  /** An empty host with the address of the dead one takes its place. */
  async replace(dead: TestHost): Promise<void> {
    await untilWhole(dead);
    this.#say(`replace ${dead.name}`);
    const others = this.members.filter((other) => other !== dead);
    this.workload.use(others);
    await dead.wipe();
    const isNoticed = ({ isAvailable, hosts }: ClusterReport): boolean => isAvailable && hosts.some(({ state }) => state === 'down');
    await eventually(async () => assert.ok(isNoticed(await reportOf(others[0]!))), WHOLE_MS_MAX, STATUS_PAUSE_MS);
    const joinArgs = JSON.parse(await others[0]!.feitian('token', '--json')).join;
    // Shuffle data has one replica, so the join is refused until its job has ended. A chunk that is really lost keeps it refused.
    const join = (): Promise<unknown> =>
      dead.join(joinArgs, ...HOST_FLAGS, '--host', `${dead.name}-new`, '--replace', dead.name).then(
        () => undefined,
        (error) => (String(error).includes('JoinRefused') ? Promise.reject(error) : error),
      );
    assert.ifError(await eventually(join, WHOLE_MS_MAX, STATUS_PAUSE_MS));
    this.workload.use(this.members);
  }

  async #recover(secondsBefore = 0): Promise<Figures> {
    const seconds = Object.fromEntries(Object.entries(await this.workload.recovery()).map(([name, each]) => [name, secondsBefore + each]));
    this.#say(`  answers after: ${describeFigures(seconds, ' s')}`);
    this.#say(`  verified: ${describeFigures(await this.workload.verify())}`);
    return seconds;
  }

  async #inflict(host: TestHost, fault: Fault): Promise<() => Promise<unknown>> {
    if (fault === 'cut') {
      const [heal, restoreWeight] = [await this.#hosts.partition(host), host.yieldProcessors()];
      return () => heal().finally(restoreWeight);
    }
    await host[fault]();
    return () => (fault === 'kill' ? host.boot() : host.thaw());
  }
}
