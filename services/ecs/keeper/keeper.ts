/** Reconciles the guest on this node with its record: boots it, reboots it after a crash, shuts it down, or kills it if it has moved. */
import { EventEmitter, once } from 'node:events';
import { backoffMs } from '../../base/backoff.ts';
import { hasCode, messageOf, reasonOf } from '../../base/errors.ts';
import { newId } from '../../base/ids.ts';
import { pause } from '../../base/pause.ts';
import { persist } from '../../base/persist.ts';
import { systemRandom } from '../../base/random.ts';
import type { StreamContext } from '../../kuafu/contract.ts';
import { EcsError, type Machine } from '../contract.ts';
import { bridgedPorts } from '../core/rules.ts';
import type { Boot, KeeperStatus, Piece } from '../keeper-contract.ts';
import { Keepers } from '../keepers.ts';
import { Machines } from '../records.ts';
import { type ConnectionServices, Connections } from './connections.ts';
import type { GuestEnd } from './guest.ts';
import { receiveGuest, sendGuest } from './migration.ts';
import { Run, type RunServices } from './run.ts';

export type KeeperServices = Omit<RunServices, 'firewall' | 'bridge'> &
  Pick<ConnectionServices, 'kuafu' | 'node' | 'host'> & { onBoot(): void };

interface News {
  all?: readonly Machine[];
  /** Addresses of the cluster's hosts, which guests must not reach. */
  hosts?: readonly string[];
  /** Pid of the sandbox of this host's bridge; null if no bridge runs. */
  bridge?: number | null;
}

const BOOT_AGAIN = { firstMs: 500, maxMs: 30_000 };
const REST_MS = 90_000;

export class Keeper {
  /** The newest record that the keeper has seen. */
  machine: Machine;
  run: Run | undefined;
  readonly connections: Connections;
  readonly #services: KeeperServices;
  readonly #stopping = new AbortController();
  readonly #changes = new EventEmitter();
  #all: readonly Machine[] = [];
  #hosts: readonly string[] = [];
  #bridge: number | null = null;
  #applying: Promise<unknown> = Promise.resolve();
  #applied = { revision: 0, links: [] as string[] };
  #last: Pick<KeeperStatus, 'failures' | 'problem' | 'wasCutOff'> = { failures: 0 };
  /** Owner token of the migrated-in run that has already been resumed. */
  #resumed: string | undefined;
  #resting: NodeJS.Timeout | undefined;
  #departure: { done: Promise<void>; cancel: AbortController; sentBytes: number } | undefined;

  constructor(services: KeeperServices, machine: Machine) {
    this.#services = services;
    this.machine = machine;
    const connect = async (port: number) => await this.running().running().network.connect(port);
    this.connections = new Connections({ ...services, connect, closing: this.#stopping.signal });
  }

  get status(): KeeperStatus {
    const { run } = this;
    return {
      ...{ node: this.#services.node, ...this.#applied, ...this.#last },
      ...(run?.wasUp ? { failures: 0, problem: undefined } : {}),
      ...(run?.problem ? { problem: run.problem } : {}),
      ...{ state: run?.state ?? 'stopped', boot: run?.boot, diskWait: run?.disk.wait, sentBytes: this.#departure?.sentBytes },
      unbridged: bridgedPorts(this.machine).length > 0 ? run?.unbridged : undefined,
    };
  }

  /** Errors: NotPossible. */
  running(): Run {
    if (!this.run) throw new EcsError('NotPossible', 'its guest does not run');
    return this.run;
  }

  follow({ all = this.#all, hosts = this.#hosts, bridge = this.#bridge }: News): void {
    [this.#all, this.#hosts, this.#bridge] = [all, hosts, bridge];
    const own = all.find(({ id }) => id === this.machine.id);
    this.#see(own ?? this.#removed());
  }

  /** Rereads the record, because a caller may know a newer revision than `follow` has delivered. */
  refresh(): Promise<Machine> {
    return this.#update(() => undefined);
  }

  /** Runs until `stop`. */
  async keep(): Promise<void> {
    const { signal } = this.#stopping;
    while (!signal.aborted || this.run) {
      const { run } = this;
      if (run) await this.#after(run, await run.ended);
      else if (this.#shouldRun(this.machine)) await this.#boot();
      else await once(this.#changes, 'change', { signal }).catch(() => {});
    }
  }

  /** Shuts the guest down. The record still says `running`, so the next keeper boots it. */
  stop(): void {
    this.#stopping.abort();
    this.#departure?.cancel.abort(new Error('its keeper is stopping'));
    void this.run?.shutDown({ isHurried: true });
  }

  /** Shuts the guest down while Pangu is still up, and keeps it down for `STAY_DOWN_MS`. Resolves when it has stopped. */
  async rest(): Promise<void> {
    clearTimeout(this.#resting);
    this.#resting = setTimeout(() => {
      this.#resting = undefined;
      this.#see(this.machine);
    }, REST_MS).unref();
    await Promise.all([this.run?.shutDown({ isHurried: true }), this.run?.ended]);
  }

  /** Live-migrates the guest to the record's `moveTo` node. Errors: NotPossible, GuestFailed. */
  async move(): Promise<void> {
    const { moveTo, node } = await this.refresh();
    const target = await new Keepers(this.#services).of({ ...this.machine, node: moveTo });
    if (this.#departure) return await this.#departure.done;
    if (node !== this.#services.node) return; // an earlier call has migrated the guest
    const run = this.running();
    if (!target) throw new EcsError('NotPossible', `its keeper on ${moveTo} does not answer`);
    if (run.state !== 'running') throw new EcsError('NotPossible', `it is ${run.state}`);
    const cancel = new AbortController();
    const handOver = async (owner: string): Promise<boolean> => {
      const change = { node: moveTo, owner, moveTo: undefined };
      const after = await this.#insist((machine) => (machine.owner === run.owner && machine.moveTo === moveTo ? change : undefined));
      // It is unknown whether the record was changed, so the guest must not resume.
      if (!after) run.kill('its keeper stopped during a migration');
      return after?.owner === owner;
    };
    const onProgress = (sentBytes: number): unknown => Object.assign(departure, { sentBytes });
    const done = sendGuest(run, { machine: this.machine.name, target, signal: cancel.signal, onProgress, handOver });
    const departure = { done, cancel, sentBytes: 0 };
    this.#departure = departure;
    await done.finally(() => (this.#departure = undefined));
  }

  /** Receives an incoming migration. @returns the new run's owner token. Errors: NotPossible, GuestFailed. */
  async receive(boot: Boot, stream: StreamContext<Piece, Piece>): Promise<string> {
    const machine = await this.refresh();
    await this.#applying;
    if (machine.moveTo !== this.#services.node || this.run) throw new EcsError('NotPossible', `${this.#services.node} does not expect it`);
    const run = this.#begin(newId(), boot);
    await receiveGuest(run, stream);
    return run.owner;
  }

  #shouldRun({ node, wanted }: Machine): boolean {
    return node === this.#services.node && wanted === 'running' && !this.#resting;
  }

  async #boot(): Promise<void> {
    const owner = newId();
    const claimed = await this.#insist((machine) => (this.#shouldRun(machine) ? { owner, moveTo: undefined } : undefined));
    await this.#applying;
    if (claimed?.owner !== owner || this.#stopping.signal.aborted) return;
    this.#services.onBoot();
    this.#services.log.info({ engine: claimed.engine }, 'guest.boots');
    this.#begin(owner);
  }

  #begin(owner: string, arriving?: Boot): Run {
    const firewall = () => ({ ...this.machine, hosts: this.#hosts, links: this.connections.links });
    const bridge = (): number | undefined => {
      if (this.machine.owner !== owner) return undefined;
      if (this.#bridge === null) throw new EcsError('NotPossible', `no bridge runs on the host of ${this.#services.node}`);
      return this.#bridge;
    };
    const run = new Run({ ...this.#services, firewall, bridge }, this.machine, owner, arriving);
    this.run = run;
    this.#see(this.machine);
    return run;
  }

  async #after(run: Run, end: GuestEnd): Promise<void> {
    const how = typeof end === 'string' ? end : reasonOf(end);
    this.#services.log.info({ how }, 'guest.ended');
    const wasAsked = run.state === 'stopping' || this.machine.owner !== run.owner || this.machine.wanted === 'stopped';
    const isFailure = !wasAsked && (end instanceof Error || !run.wasUp);
    if (end === 'poweroff' && !wasAsked && !isFailure)
      await this.#insist((machine) => (machine.owner === run.owner ? { wanted: 'stopped' } : undefined));
    const failures = isFailure ? (run.wasUp ? 0 : this.#last.failures) + 1 : 0;
    const problem = end instanceof Error ? how : `its guest has ended (${how}) before a login worked`;
    this.#last = { failures, problem: isFailure ? problem : undefined, wasCutOff: end instanceof Error && run.parts !== undefined };
    this.run = undefined;
    this.#see(this.machine);
    if (isFailure) await pause(backoffMs(failures, systemRandom, BOOT_AGAIN), this.#stopping.signal);
  }

  #see(seen: Machine): void {
    if (seen.revision >= this.machine.revision) this.machine = seen;
    const { machine, run } = this;
    if (machine.moveTo === undefined && machine.owner === run?.owner) this.#departure?.cancel.abort(new Error('it was cancelled'));
    if (run) this.#steer(run, machine);
    this.#applying = this.#applying
      .then(() => this.#applyRules())
      .catch((error) => this.#services.log.warn({ error }, 'rules.not_applied'));
    this.#changes.emit('change');
  }

  #steer(run: Run, { owner, node, moveTo, wanted }: Machine): void {
    if (owner !== run.owner) {
      if (run.state !== 'arriving' || moveTo !== this.#services.node) run.kill(node ? `it now belongs on ${node}` : 'it was stopped');
    } else if (wanted === 'stopped') void run.shutDown();
    else if (run.state === 'arriving' && this.#resumed !== owner) {
      this.#resumed = owner;
      run.resume().catch((error) => run.kill(`it could not go on after a migration: ${reasonOf(error)}`));
    }
  }

  async #applyRules(): Promise<void> {
    const { machine, run } = this;
    await this.connections.update(machine, this.#all, run !== undefined && run.owner === machine.owner);
    await run?.filter();
    this.#applied = { revision: machine.revision, links: this.connections.links.map(({ name }) => name) };
  }

  async #update(decide: (machine: Machine) => Partial<Machine> | undefined): Promise<Machine> {
    const after = await new Machines(this.#services.nuwa).update(this.machine, decide).catch((error) => {
      if (!hasCode(error, 'UnknownMachine')) throw error;
      return this.#removed();
    });
    this.#see(after);
    return after;
  }

  /** Updates the record, retrying while Nuwa is unavailable. @returns undefined if the keeper stops first */
  #insist(decide: (machine: Machine) => Partial<Machine> | undefined): Promise<Machine | undefined> {
    const onFailure = (error: unknown): void => this.#services.log.warn({ error: messageOf(error) }, 'record.not_written');
    return persist(() => this.#update(decide), { signal: this.#stopping.signal, onFailure });
  }

  /** A placeholder record for a guest that was removed. */
  #removed(): Machine {
    return { ...this.machine, revision: Number.MAX_SAFE_INTEGER, node: undefined, owner: undefined, moveTo: undefined };
  }
}
