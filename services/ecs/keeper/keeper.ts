/**
 * Reconciles the guest on this node with its record (its desired state in Nuwa): boots it, reboots it after a crash, shuts it down, or kills it if it
 * has moved. Each boot or incoming migration is a `Run`, which may write the disk only while its fencing token is the record's `owner`. The `Run` of
 * an incoming migration is `arriving` until the source keeper has made it the owner.
 */
import { EventEmitter, once } from 'node:events';
import { backoffMs } from '../../base/backoff.ts';
import { hasCode, messageOf, reasonOf } from '../../base/errors.ts';
import { newId } from '../../base/ids.ts';
import { pause } from '../../base/pause.ts';
import { systemRandom } from '../../base/random.ts';
import { retryUntilSuccess } from '../../base/retry-until-success.ts';
import type { StreamContext } from '../../kuafu/contract.ts';
import { EcsError, type Guest } from '../contract.ts';
import { bridgedPorts } from '../core/rules.ts';
import type { Boot, KeeperStatus, TunnelMessage } from '../keeper-contract.ts';
import { Keepers } from '../keepers.ts';
import { Guests } from '../records.ts';
import { type ConnectionServices, Connections } from './connections.ts';
import type { GuestEnd } from './guest.ts';
import { receiveGuest, sendGuest } from './migration.ts';
import { Run, type RunServices } from './run.ts';

export type KeeperServices = Omit<RunServices, 'firewall' | 'bridge'> &
  Pick<ConnectionServices, 'kuafu' | 'node' | 'host'> & { onBoot(): void };

interface ClusterUpdate {
  all?: readonly Guest[];
  /** Addresses of the cluster's hosts, which guests must not reach. */
  hosts?: readonly string[];
  /** Pid of the sandbox of the bridge that links this host to the guests' network; null if no bridge runs. */
  bridge?: number | null;
}

const REBOOT_BACKOFF = { firstMs: 500, maxMs: 30_000 };
const STAY_DOWN_MS = 90_000;

/** In its status, `wasCutOff` means that the last run had no clean shutdown; `unbridged` is why the guest is not on the host's bridge. */
export class Keeper {
  record: Guest;
  run: Run | undefined;
  readonly connections: Connections;
  readonly #services: KeeperServices;
  readonly #stopping = new AbortController();
  readonly #changes = new EventEmitter();
  #allGuests: readonly Guest[] = [];
  #hosts: readonly string[] = [];
  #bridgePid: number | null = null;
  #applying: Promise<unknown> = Promise.resolve();
  #applied = { revision: 0, links: [] as string[] };
  #lastRun: Pick<KeeperStatus, 'failures' | 'problem' | 'wasCutOff'> = { failures: 0 };
  /** The `owner` token of the last incoming migration whose guest was resumed, so that it is resumed only once. */
  #resumedOwner: string | undefined;
  #stayDownTimer: NodeJS.Timeout | undefined;
  #outgoingMigration: { done: Promise<void>; cancel: AbortController; sentBytes: number } | undefined;

  constructor(services: KeeperServices, record: Guest) {
    this.#services = services;
    this.record = record;
    const connect = async (port: number) => await this.running().running().network.connect(port);
    this.connections = new Connections({ ...services, connect, closing: this.#stopping.signal });
  }

  get status(): KeeperStatus {
    const { run } = this;
    return {
      ...{ node: this.#services.node, ...this.#applied, ...this.#lastRun },
      ...(run?.wasUp ? { failures: 0, problem: undefined } : {}),
      ...(run?.problem ? { problem: run.problem } : {}),
      ...{ state: run?.state ?? 'stopped', boot: run?.boot, diskWait: run?.disk.wait, sentBytes: this.#outgoingMigration?.sentBytes },
      unbridged: bridgedPorts(this.record).length > 0 ? run?.unbridged : undefined,
    };
  }

  running(): Run {
    if (!this.run) throw new EcsError('NotPossible', 'its guest does not run');
    return this.run;
  }

  follow({ all = this.#allGuests, hosts = this.#hosts, bridge = this.#bridgePid }: ClusterUpdate): void {
    [this.#allGuests, this.#hosts, this.#bridgePid] = [all, hosts, bridge];
    const ownRecord = all.find(({ id }) => id === this.record.id);
    this.#applyRecord(ownRecord ?? this.#removedRecord());
  }

  /** Rereads the record, because a caller may know a newer revision than `follow` has delivered. */
  refresh(): Promise<Guest> {
    return this.#update(() => undefined);
  }

  /** The reconciliation loop. Runs until `stop`. */
  async keep(): Promise<void> {
    const { signal } = this.#stopping;
    while (!signal.aborted || this.run) {
      const { run } = this;
      if (run) await this.#onRunEnded(run, await run.ended);
      else if (this.#shouldRun(this.record)) await this.#boot();
      else await once(this.#changes, 'change', { signal }).catch(() => {});
    }
  }

  /** Shuts the guest down. The record still says `running`, so the next keeper boots it. */
  stop(): void {
    this.#stopping.abort();
    this.#outgoingMigration?.cancel.abort(new Error('its keeper is stopping'));
    void this.run?.shutDown({ isHurried: true });
  }

  /** For a cluster that is stopping: shuts the guest down while Pangu is still up, and keeps it down for `STAY_DOWN_MS`. Resolves when it is down. */
  async rest(): Promise<void> {
    clearTimeout(this.#stayDownTimer);
    this.#stayDownTimer = setTimeout(() => {
      this.#stayDownTimer = undefined;
      this.#applyRecord(this.record);
    }, STAY_DOWN_MS).unref();
    await Promise.all([this.run?.shutDown({ isHurried: true }), this.run?.ended]);
  }

  /** Live-migrates the guest to the record's `moveTo` node. Errors: NotPossible, GuestFailed. */
  async move(): Promise<void> {
    const { moveTo, node } = await this.refresh();
    const target = await new Keepers(this.#services).of({ ...this.record, node: moveTo });
    if (this.#outgoingMigration) return await this.#outgoingMigration.done;
    if (node !== this.#services.node) return; // an earlier call has migrated the guest
    const run = this.running();
    if (!target) throw new EcsError('NotPossible', `its keeper on ${moveTo} does not answer`);
    if (run.state !== 'running') throw new EcsError('NotPossible', `it is ${run.state}`);
    const cancel = new AbortController();
    const handOver = async (owner: string): Promise<boolean> => {
      const change = { node: moveTo, owner, moveTo: undefined };
      const after = await this.#updateWithRetries((record) =>
        record.owner === run.owner && record.moveTo === moveTo ? change : undefined,
      );
      // It is unknown whether the record was changed, so the guest must not resume.
      if (!after) run.kill('its keeper stopped during a migration');
      return after?.owner === owner;
    };
    const onProgress = (sentBytes: number): unknown => Object.assign(migration, { sentBytes });
    const done = sendGuest(run, { machine: this.record.name, target, signal: cancel.signal, onProgress, handOver });
    const migration = { done, cancel, sentBytes: 0 };
    this.#outgoingMigration = migration;
    await done.finally(() => (this.#outgoingMigration = undefined));
  }

  /** Receives an incoming migration. @returns the new run's owner token. Errors: NotPossible, GuestFailed. */
  async receive(boot: Boot, stream: StreamContext<TunnelMessage, TunnelMessage>): Promise<string> {
    const record = await this.refresh();
    await this.#applying;
    if (record.moveTo !== this.#services.node || this.run) throw new EcsError('NotPossible', `${this.#services.node} does not expect it`);
    const run = this.#startRun(newId(), boot);
    await receiveGuest(run, stream);
    return run.owner;
  }

  #shouldRun({ node, wanted }: Guest): boolean {
    return node === this.#services.node && wanted === 'running' && !this.#stayDownTimer;
  }

  async #boot(): Promise<void> {
    const owner = newId();
    const claimed = await this.#updateWithRetries((record) => (this.#shouldRun(record) ? { owner, moveTo: undefined } : undefined));
    await this.#applying;
    if (claimed?.owner !== owner || this.#stopping.signal.aborted) return;
    this.#services.onBoot();
    this.#services.log.info({ engine: claimed.engine }, 'guest.boots');
    this.#startRun(owner);
  }

  #startRun(owner: string, arriving?: Boot): Run {
    const firewall = () => ({ ...this.record, hosts: this.#hosts, links: this.connections.links });
    const bridge = (): number | undefined => {
      if (this.record.owner !== owner) return undefined;
      if (this.#bridgePid === null) throw new EcsError('NotPossible', `no bridge runs on the host of ${this.#services.node}`);
      return this.#bridgePid;
    };
    const run = new Run({ ...this.#services, firewall, bridge }, this.record, owner, arriving);
    this.run = run;
    this.#applyRecord(this.record);
    return run;
  }

  async #onRunEnded(run: Run, end: GuestEnd): Promise<void> {
    const how = typeof end === 'string' ? end : reasonOf(end);
    this.#services.log.info({ how }, 'guest.ended');
    const wasRequested = run.state === 'stopping' || this.record.owner !== run.owner || this.record.wanted === 'stopped';
    const isFailure = !wasRequested && (end instanceof Error || !run.wasUp);
    if (end === 'poweroff' && !wasRequested && !isFailure)
      await this.#updateWithRetries((record) => (record.owner === run.owner ? { wanted: 'stopped' } : undefined));
    const failures = isFailure ? (run.wasUp ? 0 : this.#lastRun.failures) + 1 : 0;
    const problem = end instanceof Error ? how : `its guest has ended (${how}) before a login worked`;
    this.#lastRun = { failures, problem: isFailure ? problem : undefined, wasCutOff: end instanceof Error && run.parts !== undefined };
    this.run = undefined;
    this.#applyRecord(this.record);
    if (isFailure) await pause(backoffMs(failures, systemRandom, REBOOT_BACKOFF), this.#stopping.signal);
  }

  #applyRecord(seen: Guest): void {
    if (seen.revision >= this.record.revision) this.record = seen;
    const { record, run } = this;
    if (record.moveTo === undefined && record.owner === run?.owner) this.#outgoingMigration?.cancel.abort(new Error('it was cancelled'));
    if (run) this.#reconcileRun(run, record);
    this.#applying = this.#applying
      .then(() => this.#applyRules())
      .catch((error) => this.#services.log.warn({ error }, 'rules.not_applied'));
    this.#changes.emit('change');
  }

  #reconcileRun(run: Run, { owner, node, moveTo, wanted }: Guest): void {
    if (owner !== run.owner) {
      if (run.state !== 'arriving' || moveTo !== this.#services.node) run.kill(node ? `it now belongs on ${node}` : 'it was stopped');
    } else if (wanted === 'stopped') void run.shutDown();
    else if (run.state === 'arriving' && this.#resumedOwner !== owner) {
      this.#resumedOwner = owner;
      run.resume().catch((error) => run.kill(`it could not go on after a migration: ${reasonOf(error)}`));
    }
  }

  async #applyRules(): Promise<void> {
    const { record, run } = this;
    await this.connections.update(record, this.#allGuests, run !== undefined && run.owner === record.owner);
    await run?.applyFirewall();
    this.#applied = { revision: record.revision, links: this.connections.links.map(({ name }) => name) };
  }

  async #update(decide: (record: Guest) => Partial<Guest> | undefined): Promise<Guest> {
    const after = await new Guests(this.#services.nuwa).update(this.record, decide).catch((error) => {
      if (!hasCode(error, 'UnknownMachine')) throw error;
      return this.#removedRecord();
    });
    this.#applyRecord(after);
    return after;
  }

  /** Updates the record, retrying while Nuwa is unavailable. @returns undefined if the keeper stops first */
  #updateWithRetries(decide: (record: Guest) => Partial<Guest> | undefined): Promise<Guest | undefined> {
    const onFailure = (error: unknown): void => this.#services.log.warn({ error: messageOf(error) }, 'record.not_written');
    return retryUntilSuccess(() => this.#update(decide), { signal: this.#stopping.signal, onFailure });
  }

  /** A placeholder record for a guest that was removed. */
  #removedRecord(): Guest {
    return { ...this.record, revision: Number.MAX_SAFE_INTEGER, node: undefined, owner: undefined, moveTo: undefined };
  }
}
