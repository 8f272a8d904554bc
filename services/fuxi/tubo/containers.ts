import { basename, dirname } from 'node:path';
import { systemClock } from '../../base/clock.ts';
import { type BatchRequest, type BatchResult, FuxiError } from '../contract.ts';
import { type BatchControl, type BatchServices, runBatchInContainer } from './batch.ts';
import type { Container } from './container.ts';
import type { MonitoredContainer } from './watch-use.ts';

/** How often `idle` calls its `onWaiting`. */
const POLL_MS = 1_000;

interface ContainerEntry {
  container: Container;
  batch?: { abort: (reason: FuxiError) => void; ended: Promise<unknown> };
}

/**
 * Tubo's table of this node's containers. Each runs at most one batch (a list of attempts) at a time, in its runner process. After a batch,
 * `container.rest` ends the container unless another batch comes soon. `limited()` lists the containers for the monitor that enforces limits.
 */
export class Containers {
  readonly #create: (id: string) => Container;
  readonly #services: BatchServices;
  readonly #entries = new Map<string, ContainerEntry>();
  /** If set, new batches are rejected with this reason. */
  #refusal: string | undefined;

  constructor(create: (id: string) => Container, services: BatchServices) {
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
    const running = runBatchInContainer(request, entry.container, { ...control, signal }, this.#services);
    const batch = { abort: (reason: FuxiError) => batchAbort.abort(reason), ended: running };
    entry.batch = batch;
    try {
      return await running;
    } finally {
      delete entry.batch;
      entry.container.rest(() => {
        if (!entry.batch && this.#entries.get(id) === entry) this.#entries.delete(id);
      });
    }
  }

  /** Finds a container whose idle runner this batch can reuse, and removes its entry, so that the caller can store it under the new id. */
  #takeOver(request: BatchRequest): ContainerEntry | undefined {
    for (const [id, entry] of this.#entries) {
      if (entry.batch || !entry.container.canTakeOver(request)) continue;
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
      [...this.#entries.values()].map(async ({ container, batch }) => {
        batch?.abort(new FuxiError('NodeLost', reason));
        await batch?.ended.catch(() => {});
        await container.end();
      }),
    );
  }
}
