import type { Instance } from '../agent-contract.ts';
import type { Application } from '../contract.ts';

/** Over shorter intervals, the granularity of CPU clock ticks would distort the load. */
const MEASURE_MS_MIN = 1_500;

/** Measures, for the autoscaler, the CPU load of an application's role from the CPU times that the nodes' agents report. */
export class ProcessorLoad {
  readonly #instancesOn: (node: string) => Promise<Instance[]>;
  #last: { atMs: number; seconds: Map<string, number>; load: number | undefined } | undefined;

  constructor(instancesOn: (node: string) => Promise<Instance[]>) {
    this.#instancesOn = instancesOn;
  }

  /** The total load of all instances, in percent of one instance's `resources.cpu`. Undefined at first, or if an agent does not report. */
  async of({ application, placements, releases }: Application, role: string, nowMs: number): Promise<number | undefined> {
    const last = this.#last;
    if (last && nowMs - last.atMs < MEASURE_MS_MIN) return last.load;
    this.#last = undefined;
    const release = releases.find(({ version }) => version === placements[0]?.version);
    const cpu = release?.descriptor.roles[role]?.resources.cpu;
    const instances = await Promise.all(placements.map(({ node }) => this.#instancesOn(node))).catch(() => undefined);
    if (!instances || !cpu) return undefined;
    const seconds = new Map<string, number>();
    for (const each of instances.flat()) {
      if (each.application !== application || each.role !== role || each.pid === undefined) continue;
      if (each.processorSeconds === undefined) return undefined;
      seconds.set(`${each.node} ${each.pid}`, each.processorSeconds);
    }
    let used = 0;
    for (const [instance, now] of seconds) used += now - (last?.seconds.get(instance) ?? now);
    const load = last && (100_000 * used) / (nowMs - last.atMs) / cpu;
    this.#last = { atMs: nowMs, seconds, load };
    return load;
  }
}
