import { hasCode, messageOf } from '../../base/errors.ts';
import type { ServiceClient } from '../../kuafu/contract.ts';
import { ChunkError, type ChunkServerContract } from '../chunk-contract.ts';
import { PanguError } from '../contract.ts';
import { crc } from '../crc.ts';
import { RANDOM_RETURN_MS, type RandomPlace } from '../random-contract.ts';
import type { ClientContext } from './context.ts';

/**
 * The writer's side of one chunk of a `random` file.
 *
 * Each write is sent to all replicas in parallel. Such files have mostly small writes, and this way each waits for one round trip and the slowest
 * disk, not for a chain of them, and it is clear which replica failed. A write is complete when all replicas have it.
 *
 * A failed write may still reach its server later. So it is not simply repeated: first a master gives the chunk a new version without the failed
 * replicas (master/random/random-replicas.ts), and all servers refuse late writes with the old version. Then the write is sent to the remaining
 * replicas.
 */
export interface RandomOwner {
  readonly context: ClientContext;
  readonly path: string;
  readonly file: string;
  readonly durable: boolean;
  readonly minReplicas: number;
  readonly patienceMs: number;
  epoch(): number;
  /** Returns the chunk with the current locations of its replicas; creates it if it does not exist. */
  allocate(index: number): Promise<RandomPlace>;
  /** The replicas of a chunk have changed. */
  moved(index: number): void;
  /** A server did not answer; other chunks may have replicas there. */
  suspect(node: string): void;
  /** No more writes are possible. */
  failed(error: unknown): void;
}

type Replica = RandomPlace['replicas'][number];
type Send = (
  server: ServiceClient<ChunkServerContract>,
  named: { node: string; chunk: string; version: number; ticket?: string },
) => Promise<{ boot: string }>;

/** A replica that takes longer than this, or than the writer's `patienceMs`, is dropped. */
const WRITE_TIMEOUT_MS = 5_000;
const PROBE_TIMEOUT_MS = 2_000;
const PAUSE_MS = 250;
/** Each attempt follows a change of the replicas, of which there are at most sixteen, or a change by somebody else. */
const TRIES_MAX = 40;
/** A server that copies a shared chunk says so after a second. Many such copies at once may take this long. */
const COPYING_TRIES_MAX = 120;
/** Errors of the replica itself: a retry would not help. */
const GUILTY_CODES = ['NoSpace', 'DiskFailed', 'BadChecksum', 'NoChunk'];

export class RandomChunkWriter {
  readonly #owner: RandomOwner;
  readonly #index: number;
  #place: RandomPlace | undefined;
  #mending: Promise<void> | undefined;
  /** Failed replicas of the current version, and whether a retry is useless. */
  readonly #accused = new Map<string, { guilty: boolean }>();
  #ticketRefused = false;
  #isProbing = false;
  /** Nodes with writes that are not synced, with the boot id of their machine. */
  readonly #unsynced = new Map<string, string>();

  constructor(owner: RandomOwner, index: number) {
    this.#owner = owner;
    this.#index = index;
  }

  get #timeoutMs(): number {
    return Math.min(WRITE_TIMEOUT_MS, this.#owner.patienceMs);
  }

  async place(): Promise<RandomPlace> {
    return (this.#place ??= await this.#owner.allocate(this.#index));
  }

  /** Sets the location that a master has just returned, unless a newer one is known. */
  placedAt(place: RandomPlace): void {
    this.#place ??= place;
  }

  get isUnsynced(): boolean {
    return this.#unsynced.size > 0;
  }

  async write(offset: number, bytes: Uint8Array): Promise<void> {
    const { durable } = this.#owner;
    const sum = crc(bytes);
    const boots = await this.#onAll((server, named) =>
      server.randomWrite({ ...named, offset, crc: sum, durable }, { attachment: bytes, timeoutMs: this.#timeoutMs }),
    );
    if (!durable) for (const [node, boot] of boots) if (!this.#unsynced.has(node)) this.#unsynced.set(node, boot);
  }

  async cut(length: number): Promise<void> {
    await this.#onAll((server, named) => server.randomCut({ ...named, length, durable: true }, { timeoutMs: this.#timeoutMs }));
  }

  /** Syncs all acknowledged writes on all replicas. A machine that was rebooted since has lost them, so its replica is dropped. */
  async sync(): Promise<void> {
    await this.#onAll(async (server, named) => {
      const reply = await server.randomSync(named, { timeoutMs: this.#timeoutMs });
      const before = this.#unsynced.get(named.node);
      if (before !== undefined && before !== reply.boot)
        throw new ChunkError('NoChunk', `${named.node} was rebooted and lost writes that were not synced`);
      return reply;
    });
    this.#unsynced.clear();
  }

  /** Sets new replicas. Call it only when no write is in progress. */
  moveTo(place: RandomPlace): void {
    this.#place = { ...place, ticket: place.ticket ?? this.#place?.ticket };
    this.#accused.clear();
    this.#owner.moved(this.#index);
  }

  /**
   * Checks a node that did not answer for another chunk, and drops its replica if it is the only one that does not answer here. So all
   * chunks wait for this at the same time, instead of each at its next write.
   */
  async suspect(node: string): Promise<void> {
    const place = this.#place;
    if (!place?.replicas.some((each) => each.node === node) || place.replicas.length <= Math.max(1, this.#owner.minReplicas)) return;
    // Each chunk that drops the node tells all others again.
    if (this.#mending || this.#isProbing) return;
    this.#isProbing = true;
    const sound = await Promise.all(place.replicas.map((each) => this.#isSound(place, each)));
    this.#isProbing = false;
    const silent = place.replicas.filter((_, i) => !sound[i]);
    if (silent.length !== 1 || silent[0]!.node !== node || this.#place !== place || this.#mending) return;
    this.#accuse(place, node, new Error(`${node} does not answer`));
    await this.#startMending(place, undefined);
  }

  /** @returns the boot id of each node */
  async #onAll(send: Send): Promise<[string, string][]> {
    for (let attempt = 1; ; attempt++) {
      if (this.#mending) await this.#mending;
      this.#place ??= await this.#owner.allocate(this.#index);
      const place = this.#place;
      const results = await Promise.allSettled(place.replicas.map((replica) => this.#sendTo(place, replica, send)));
      const failures = results.flatMap((result, i) =>
        result.status === 'rejected' ? [{ node: place.replicas[i]!.node, error: result.reason }] : [],
      );
      if (failures.length === 0) return place.replicas.map(({ node }, i) => [node, (results[i] as PromiseFulfilledResult<string>).value]);
      if (failures.length === results.length && failures.every(({ error }) => hasCode(error, 'NoSpace')))
        throw new PanguError('ENOSPC', `${this.#owner.path}: the disks of chunk ${place.chunk} are full`, { cause: failures[0]!.error });
      if (attempt === TRIES_MAX) throw this.#lost(failures[0]!.error);
      for (const { node, error } of failures) this.#accuse(place, node, error);
      if (this.#place === place) await this.#startMending(place, failures[0]!.error);
    }
  }

  #startMending(place: RandomPlace, error: unknown): Promise<void> {
    // Start after `#mending` is set: checking suspects can call this chunk again.
    this.#mending ??= Promise.resolve()
      .then(() => this.#mend(place, error))
      .finally(() => {
        this.#mending = undefined;
      });
    return this.#mending;
  }

  async #sendTo({ chunk, version, ticket }: RandomPlace, { node, address }: Replica, send: Send): Promise<string> {
    if (address === undefined) throw new Error(`${node} is not registered`);
    for (let attempt = 1; ; attempt++) {
      try {
        return (await send(this.#owner.context.chunkServerAt(address), { node, chunk, version, ticket })).boot;
      } catch (error) {
        // The server has answered and written nothing, so the write can be sent again with the same version.
        if (!hasCode(error, 'Copying') || attempt === COPYING_TRIES_MAX) throw error;
      }
    }
  }

  #accuse(place: RandomPlace, node: string, error: unknown): void {
    if (this.#place !== place) return;
    if (hasCode(error, 'BadRange', 'InvalidRequest')) throw error;
    if (hasCode(error, 'NoTicket')) this.#ticketRefused = true;
    // A replica with another version has everything that was acknowledged; a master corrects the version.
    else if (!hasCode(error, 'StaleVersion')) this.#accused.set(node, { guilty: hasCode(error, ...GUILTY_CODES) });
    this.#owner.context.log.warn({ chunk: place.chunk, node, version: place.version, error: messageOf(error) }, 'random.write.failed');
  }

  async #mend(place: RandomPlace, error: unknown): Promise<void> {
    const { context, file, minReplicas, patienceMs } = this.#owner;
    try {
      if (this.#ticketRefused) {
        this.#ticketRefused = false;
        this.#place = await this.#owner.allocate(this.#index);
        return;
      }
      for (const [node, { guilty }] of this.#accused) {
        context.failures.note(node, context.clock.monotonicMs());
        if (!guilty) this.#owner.suspect(node);
      }
      const giveUpAtMs = context.clock.monotonicMs() + patienceMs;
      let now = place;
      let survivors = place.replicas.map(({ node }) => node).filter((node) => !this.#accused.has(node));
      // Several that are silent at once suggest an outage. Those that answered just before it may be in it too, so ask all again.
      if ([...this.#accused.values()].filter(({ guilty }) => !guilty).length > 1) survivors = [];
      for (;;) {
        if (survivors.length < Math.max(1, minReplicas) && !(await this.#awaitOthers(now, survivors))) throw this.#lost(error);
        try {
          const { chunk, version } = now;
          this.moveTo(await context.masters.bumpVersion({ file, epoch: this.#owner.epoch(), chunk, version, survivors }));
          return;
        } catch (failure) {
          // A server that answered a moment ago failed before it got the new version. It has everything that was acknowledged, so wait for it.
          if (!hasCode(failure, 'EIO') || context.clock.monotonicMs() >= giveUpAtMs) throw failure;
          await context.clock.sleep(PAUSE_MS);
          now = await this.#owner.allocate(this.#index);
          survivors = [];
        }
      }
    } catch (failure) {
      if (hasCode(failure, 'ESTALE', 'ENOENT')) this.#owner.failed(failure);
      throw failure;
    }
  }

  /**
   * If too few replicas are left, waits for those that only did not answer. They have everything that was acknowledged, because nothing was
   * acknowledged without them. Once enough are back, the rest get a little longer.
   * Adds to `survivors`; returns false if there are still too few.
   */
  async #awaitOthers(place: RandomPlace, survivors: string[]): Promise<boolean> {
    const { context, minReplicas, patienceMs } = this.#owner;
    const isAwaited = ({ node }: { node: string }): boolean => !survivors.includes(node) && !this.#accused.get(node)?.guilty;
    let giveUpAtMs = context.clock.monotonicMs() + patienceMs;
    let isEnough = false;
    for (;;) {
      // Get their current addresses.
      const now = await this.#owner.allocate(this.#index);
      await Promise.all(
        now.replicas.filter(isAwaited).map(async (replica) => {
          if (await this.#isSound(now, replica)) survivors.push(replica.node);
        }),
      );
      if (!isEnough && survivors.length >= Math.max(1, minReplicas)) {
        isEnough = true;
        giveUpAtMs = context.clock.monotonicMs() + Math.min(RANDOM_RETURN_MS, patienceMs);
      }
      if ((isEnough && !now.replicas.some(isAwaited)) || context.clock.monotonicMs() >= giveUpAtMs) return isEnough;
      await context.clock.sleep(PAUSE_MS);
      if (now.version === place.version) continue;
      // Somebody else changed the chunk. The master returns the current state, whichever survivors are named.
      if (survivors.length === 0) survivors.push(...now.replicas.map(({ node }) => node));
      return true;
    }
  }

  async #isSound({ chunk, version, ticket }: RandomPlace, { node, address }: Replica): Promise<boolean> {
    if (address === undefined) return false;
    try {
      const { boot } = await this.#owner.context
        .chunkServerAt(address)
        .randomSync({ node, chunk, version, ticket }, { timeoutMs: PROBE_TIMEOUT_MS });
      const before = this.#unsynced.get(node);
      return before === undefined || before === boot;
    } catch (error) {
      if (hasCode(error, ...GUILTY_CODES)) this.#accused.set(node, { guilty: true });
      return hasCode(error, 'StaleVersion');
    }
  }

  #lost(error: unknown): PanguError {
    const { path, file } = this.#owner;
    const chunk = this.#place?.chunk;
    return new PanguError('EIO', `${path}: too few replicas of chunk ${chunk} accept writes: ${messageOf(error)}`, {
      cause: error,
      details: { chunk, file },
    });
  }
}
