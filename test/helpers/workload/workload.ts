/** Runs all loads against a cluster of hosts. It is light, because three hosts share the test's processors. */
import { AssertionError } from 'node:assert';
import { setTimeout as delay } from 'node:timers/promises';
import type { TestHost } from '../test-host.ts';
import { appLoads } from './app.ts';
import { Clients, RETRY_MS } from './clients.ts';
import { jobsLoad } from './jobs.ts';
import type { Load, Scope } from './load.ts';
import { objectsLoad } from './objects.ts';
import { scheduleLoad } from './schedule.ts';
import { sqlLoad } from './sql.ts';

const GIVE_UP_MS = 240_000;

/** A number for each load, by its name. */
export type Figures = Record<string, number>;

export class Workload {
  readonly #clients: Clients;
  readonly #loads: Load[];
  readonly #wrongAnswers: Error[] = [];
  readonly #startedMs = performance.now();

  private constructor(clients: Clients, loads: Load[]) {
    this.#clients = clients;
    this.#loads = loads;
    for (const load of loads) for (const host of this.#hostsOf(load)) void this.#repeat(load, host);
  }

  static async start(hosts: readonly TestHost[]): Promise<Workload> {
    const clients = await Clients.create(hosts);
    const loads = [await objectsLoad(clients), await sqlLoad(clients), await jobsLoad(clients), ...(await appLoads(clients))];
    return new Workload(clients, [...loads, scheduleLoad(clients)]);
  }

  /** Names the hosts that are up. */
  use(hosts: readonly TestHost[]): void {
    this.#clients.present = hosts;
  }

  async begin(): Promise<void> {
    await Promise.all(this.#loads.map((load) => load.begin?.()));
  }

  /** @returns the seconds until each load has answered, at each host that is up */
  recovery(): Promise<Figures> {
    const startedMs = performance.now();
    return this.#forEachLoad(GIVE_UP_MS, async (load) => {
      await Promise.all(this.#hostsOf(load).map((host) => this.#insist(load, host, () => load.probe?.() ?? load.step(host))));
      return Math.round((performance.now() - startedMs) / 1_000);
    });
  }

  /** @returns how many items of each load were found as they were acknowledged */
  verify(scope: Scope = 'all'): Promise<Figures> {
    const host = this.#clients.present[0]!;
    // The longer the loads have run, the more there is to read.
    const limitMs = GIVE_UP_MS + (performance.now() - this.#startedMs) / 4;
    return this.#forEachLoad(limitMs, (load) => this.#insist(load, host, () => load.verify(host, scope)));
  }

  stop(): Promise<void> {
    return this.#clients.close();
  }

  async #forEachLoad(limitMs: number, measure: (load: Load) => Promise<number>): Promise<Figures> {
    const figures: Figures = {};
    const measured = Promise.all(this.#loads.map(async (load) => Object.assign(figures, { [load.name]: await measure(load) })));
    await Promise.race([measured, delay(limitMs, undefined, { ref: false })]);
    if (this.#wrongAnswers.length > 0) throw new Error(`wrong answers:\n${this.#wrongAnswers.splice(0).join('\n')}`);
    const silent = this.#loads.map(({ name }) => name).filter((name) => !(name in figures));
    if (silent.length > 0) throw new Error(`no answer from ${silent.join(', ')}, see clients.log. The others: ${JSON.stringify(figures)}`);
    return figures;
  }

  async #repeat(load: Load, host: TestHost): Promise<void> {
    while (load.pauseMs) {
      await delay(load.pauseMs, undefined, { ref: false });
      if (this.#clients.isClosed) return;
      await load.step(host).catch((error) => this.#note(load, host, error));
    }
  }

  async #insist<T>(load: Load, host: TestHost, attempt: () => Promise<T>): Promise<T> {
    for (; ; await delay(RETRY_MS))
      try {
        return await attempt();
      } catch (error) {
        if (error instanceof AssertionError || this.#clients.isClosed) throw error;
        this.#note(load, host, error);
      }
  }

  #note({ name, kind }: Load, host: TestHost, error: unknown): void {
    const what = kind === 'requests' ? `${name} at ${host.name}` : name;
    this.#clients.note(what, error);
    if (error instanceof AssertionError) this.#wrongAnswers.push(new Error(`${what}: ${error.message}`));
  }

  #hostsOf({ kind }: Load): readonly TestHost[] {
    return kind === 'requests' ? this.#clients.present : this.#clients.present.slice(0, 1);
  }
}
