import { basename, dirname } from 'node:path';
import { systemClock } from '../../base/clock.ts';
import type { NuwaClient } from '../../nuwa/contract.ts';
import type { BatchRequest, BatchResult } from '../batch-contract.ts';
import { FuxiError, isOperator } from '../contract.ts';
import { chooseDevices, type DeviceShares, GPU } from '../core/node/devices.ts';
import { type BatchControl, type BatchServices, runBatchInContainer } from './batch.ts';
import { type Container, SHORT_IDLE_MS } from './container.ts';
import { SlotLease } from './slot-lease.ts';
import type { MonitoredContainer } from './watch-use.ts';

/** How often `idle` calls its `onWaiting`, and a batch that waits for slots its `heartbeat`. */
const POLL_MS = 1_000;
const DEVICES_POLL_MS = 100;

interface ContainerEntry {
  container: Container;
  /** The GPUs that its processes may use, and the task that they were chosen for. */
  devices?: { task: string; shares: DeviceShares };
  /** Set while its processes may use a connection. */
  lease?: SlotLease;
  batch?: { abort: (reason: FuxiError) => void; ended: Promise<unknown> };
}

/**
 * Tubo's table of this node's containers. Each runs at most one batch (a list of attempts) at a time, in its runner process. After a batch,
 * `container.rest` ends the container unless another batch comes soon. `limited()` lists the containers for the monitor that enforces limits.
 */
export class Containers {
  readonly #create: (id: string) => Container;
  readonly #services: BatchServices;
  readonly #deviceIds: readonly string[];
  readonly #nuwa: NuwaClient;
  readonly #entries = new Map<string, ContainerEntry>();
  /** If set, new batches are rejected with this reason. */
  #refusal: string | undefined;

  constructor(create: (id: string) => Container, services: BatchServices, deviceIds: readonly string[], nuwa: NuwaClient) {
    this.#nuwa = nuwa;
    this.#deviceIds = deviceIds;
    this.#create = create;
    this.#services = services;
  }

  async run(request: BatchRequest, control: BatchControl): Promise<BatchResult> {
    const { id } = request.container;
    const entry = this.#entries.get(id) ?? this.#takeOver(request) ?? { container: this.#create(id) };
    this.#entries.set(id, entry);
    // The TaskMaster that holds the container has sent a new batch, so it no longer waits for the old one.
    while (entry.batch) {
      entry.batch.abort(new FuxiError('Killed', 'its container was given to a newer batch'));
      await entry.batch.ended.catch(() => {});
    }
    if (this.#refusal !== undefined) throw new FuxiError('NodeLost', this.#refusal);
    const batchAbort = new AbortController();
    const signal = AbortSignal.any([control.signal, batchAbort.signal]);
    const run = (devices?: string[]) => runBatchInContainer(request, entry.container, { ...control, signal, devices }, this.#services);
    const claimAndRun = () =>
      entry.devices || request.resources.virtual[GPU] ? this.#claimDevices(entry, request, { ...control, signal }).then(run) : run();
    const running = request.resources.slots ? this.#withSlots(entry, request, { ...control, signal }, claimAndRun) : claimAndRun();
    const batch = { abort: (reason: FuxiError) => batchAbort.abort(reason), ended: running };
    entry.batch = batch;
    try {
      return await running;
    } finally {
      delete entry.batch;
      this.#rest(entry, request.isLast);
    }
  }

  async #withSlots(
    entry: ContainerEntry,
    request: BatchRequest,
    control: BatchControl,
    run: () => Promise<BatchResult>,
  ): Promise<BatchResult> {
    entry.lease ??= new SlotLease(request, { nuwa: this.#nuwa, log: this.#services.log, onLost: () => this.#killForLostLease(entry) });
    const beat = setInterval(() => control.heartbeat({ done: 0, of: request.attempts.length }), POLL_MS);
    await entry.lease.acquire(control.signal);
    clearInterval(beat);
    const result = await run();
    // Built-in operators close their connections. A user's code, which a query can call too, may keep one until its process ends.
    if (isOperator(request.program) && request.program.kind !== 'query') await this.#releaseSlots(entry);
    return result;
  }

  #killForLostLease(entry: ContainerEntry): void {
    delete entry.lease;
    entry.batch?.abort(new FuxiError('NodeLost', 'its node could not renew the lease on its slots in Nuwa'));
    void entry.container.killAll();
  }

  async #releaseSlots(entry: ContainerEntry): Promise<void> {
    const { lease } = entry;
    delete entry.lease;
    await lease?.release();
  }

  /** Others may wait for a container's slots, so it keeps them only for a runner that expects another batch. */
  #rest(entry: ContainerEntry, isLast = false): void {
    const { container, lease } = entry;
    container.rest(() => this.#forget(entry), lease && (container.hasRunner && !isLast ? SHORT_IDLE_MS : 0));
  }

  /**
   * Chooses the GPUs of a container. Idle processes may still hold the memory of theirs, so they are ended first. If the devices are busy, as when
   * a killed batch has not ended yet, this waits.
   */
  async #claimDevices(
    entry: ContainerEntry,
    { job, task: name, resources }: BatchRequest,
    control: BatchControl,
  ): Promise<string[] | undefined> {
    const [task, amount] = [`${job.runId}/${name}`, resources.virtual[GPU]];
    if (entry.devices?.task === task) return Object.keys(entry.devices.shares);
    if (entry.devices) await this.#endIdle(entry);
    while (amount && !control.signal.aborted) {
      const holders = [...this.#entries.values()].filter(({ devices }) => devices);
      const shares = chooseDevices(
        this.#deviceIds,
        holders.map(({ devices }) => devices!.shares),
        amount,
      );
      if (shares) {
        entry.devices = { task, shares };
        return Object.keys(shares);
      }
      const idle = holders.find(({ batch }) => !batch);
      control.heartbeat({ done: 0, of: 1 });
      await (idle ? this.#endIdle(idle) : systemClock.sleep(DEVICES_POLL_MS));
    }
    return undefined;
  }

  async #endIdle(entry: ContainerEntry): Promise<void> {
    const { devices, container } = entry;
    // A batch that arrives meanwhile must choose anew.
    const ending = (entry.devices = { task: '', shares: devices!.shares });
    await container.end();
    if (entry.devices === ending) delete entry.devices;
    if (!entry.batch) this.#rest(entry);
  }

  #forget(entry: ContainerEntry): void {
    if (entry.batch) return;
    void this.#releaseSlots(entry);
    for (const [id, each] of this.#entries) if (each === entry) this.#entries.delete(id);
  }

  /** Finds a container whose idle runner this batch can reuse, and removes its entry, so that the caller can store it under the new id. */
  #takeOver(request: BatchRequest): ContainerEntry | undefined {
    for (const [id, entry] of this.#entries) {
      if (entry.batch || entry.lease || !entry.container.canTakeOver(request)) continue;
      this.#entries.delete(id);
      return entry;
    }
    return undefined;
  }

  limited(): MonitoredContainer[] {
    return [...this.#entries.values()].map(({ container }) => container.limited);
  }

  users(): Set<number> {
    return new Set([...this.#entries.values()].flatMap(({ container: { uid } }) => uid ?? []));
  }

  /** Directory names of the images that containers are using. */
  images(): string[] {
    return [...this.#entries.values()].flatMap(({ container: { image } }) => (image ? [basename(dirname(image.root))] : []));
  }

  refuse(reason: string): void {
    this.#refusal = reason;
  }

  /** Resolves when no batch is running, or when the time is over. */
  async idle(withinMs: number, onWaiting: (batches: number) => void, signal: AbortSignal): Promise<void> {
    const untilMs = systemClock.monotonicMs() + withinMs;
    for (;;) {
      const batches = [...this.#entries.values()].flatMap(({ batch }) => batch ?? []);
      if (batches.length === 0 || systemClock.monotonicMs() >= untilMs) return;
      signal.throwIfAborted();
      onWaiting(batches.length);
      const ended = Promise.allSettled(batches.map((batch) => batch.ended));
      await Promise.race([ended, systemClock.sleep(Math.min(POLL_MS, untilMs - systemClock.monotonicMs()))]);
    }
  }

  async stop(reason: string): Promise<void> {
    this.#refusal ??= 'this Tubo is stopping';
    await Promise.all(
      [...this.#entries.values()].map(async (entry) => {
        const { container, batch } = entry;
        batch?.abort(new FuxiError('NodeLost', reason));
        await batch?.ended.catch(() => {});
        await container.end();
        await this.#releaseSlots(entry);
      }),
    );
  }
}
