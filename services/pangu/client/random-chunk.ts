/**
 * The writer's side of one chunk of a random-access file. Each write is sent to all replicas in parallel, and is complete when all have it. So a
 * small write waits for one round trip and the slowest disk, not for a chain of them, and it is clear which replica failed.
 * A failed write may still reach its server later, so it is not simply repeated. First a master gives the chunk a new *version* without the failed
 * replicas (master/random/random-replicas.ts), and all servers refuse late writes with the old one. Then the write is sent to the others.
 * Each attempt carries a *stamp*, a sequence number higher than that of all earlier attempts. A replica has every write that was acknowledged up to
 * its stamp, so a request can name the minimum stamp that it needs (core/random-replicas.ts).
 */
import { hasCode, messageOf } from '../../base/errors.ts';
import type { ServiceClient } from '../../kuafu/contract.ts';
import { ChunkError, type ChunkServerContract } from '../chunk-contract.ts';
import { PanguError } from '../contract.ts';
import { crc } from '../crc.ts';
import { RANDOM_RETURN_MS, type RandomLocation } from '../random-contract.ts';
import type { ClientContext } from './context.ts';

/** What a chunk's writer needs from the open file. `patienceMs`: how long it waits for servers that are down. */
export interface RandomOwner {
  readonly context: ClientContext;
  readonly path: string;
  readonly file: string;
  readonly durable: boolean;
  readonly minReplicas: number;
  readonly quorum: boolean | undefined;
  readonly patienceMs: number;
  epoch(): number;
  /** Returns the chunk with the current locations of its replicas; creates it if it does not exist. */
  allocate(index: number): Promise<RandomLocation>;
  moved(index: number): void;
  /** Called when a server did not answer; other chunks may have replicas there. */
  suspect(node: string): void;
  /** Called when no more writes are possible. */
  failed(error: unknown): void;
}

type Replica = RandomLocation['replicas'][number];
type Reply = { boot: string; stampBefore?: number | undefined };
type Send = (
  server: ServiceClient<ChunkServerContract>,
  target: { node: string; chunk: string; version: number; stamp: number; stampMin: number; ticket?: string },
) => Promise<Reply>;

/** The attempt that all replicas have accepted. */
interface Accepted {
  location: RandomLocation;
  stamp: number;
  replies: Reply[];
}

/** A replica that takes longer than this, or than the writer's retry timeout (`patienceMs`), is dropped. */
const WRITE_TIMEOUT_MS = 5_000;
const PROBE_TIMEOUT_MS = 2_000;
const PAUSE_MS = 250;
/** Each retry follows a change of the chunk: the loss of one of at most 16 replicas, or a change made by another process. */
const TRIES_MAX = 40;
/** Retries for `Copying`, which a server answers after a second of copy-on-write for a cloned chunk. Many concurrent copies can need this many. */
const COPYING_TRIES_MAX = 120;
/** A new writer starts this far above the recorded stamp, and so above the stamps of writes that a failed writer had in flight. */
const STAMP_GAP = 2 ** 20;
const NO_BYTES = new Uint8Array();
/** Errors that mean the replica itself is broken: a retry would not help. */
const BROKEN_REPLICA_CODES = ['NoSpace', 'DiskFailed', 'BadChecksum', 'NoChunk'];

export class RandomChunkWriter {
  readonly #owner: RandomOwner;
  readonly #index: number;
  #location: RandomLocation | undefined;
  #recovering: Promise<void> | undefined;
  /** Failed replicas of the current version, by node. One that is not broken is just unreachable. */
  readonly #failedReplicas = new Map<string, { isBroken: boolean }>();
  #ticketRefused = false;
  #running = 0;
  /** The highest stamps that were sent, acknowledged, and acknowledged on disk. */
  #sentStamp = 0;
  #stamp = 0;
  #syncedStamp = 0;
  #chunk: string | undefined;
  /** Nodes with unsynced writes, with the boot id of their host. */
  readonly #unsynced = new Map<string, string>();

  constructor(owner: RandomOwner, index: number) {
    this.#owner = owner;
    this.#index = index;
  }

  get #timeoutMs(): number {
    return Math.min(WRITE_TIMEOUT_MS, this.#owner.patienceMs);
  }

  async location(): Promise<RandomLocation> {
    if (!this.#location) this.initLocation(await this.#owner.allocate(this.#index));
    return this.#location!;
  }

  /** Sets the location that a master has just returned, unless a newer one is known. */
  initLocation(location: RandomLocation): void {
    this.#location ??= location;
  }

  get isUnsynced(): boolean {
    return this.#unsynced.size > 0;
  }

  /** The stamp of the last acknowledged write. A replica with a lower stamp lacks an acknowledged write. */
  get stamp(): number {
    return this.#stamp;
  }

  /** The stamp that a master may require of the replicas even after a power failure; undefined if nothing was written. */
  get synced(): { chunk: string; stamp: number } | undefined {
    return this.#chunk === undefined ? undefined : { chunk: this.#chunk, stamp: this.#syncedStamp };
  }

  async write(offset: number, bytes: Uint8Array): Promise<void> {
    const { durable } = this.#owner;
    const sum = crc(bytes);
    await this.#change(durable, (server, target) =>
      server.randomWrite({ ...target, offset, crc: sum, durable }, { attachment: bytes, timeoutMs: this.#timeoutMs }),
    );
  }

  async cut(length: number): Promise<void> {
    await this.#change(true, (server, target) => server.randomCut({ ...target, length, durable: true }, { timeoutMs: this.#timeoutMs }));
  }

  /** Syncs all acknowledged writes on all replicas. A host that has rebooted since has lost them, so its replica is dropped. */
  async sync(): Promise<void> {
    const stamp = this.#stamp;
    await this.#onAll(async (server, { stamp: _, ...target }) => {
      const reply = await server.randomSync(target, { timeoutMs: this.#timeoutMs });
      const before = this.#unsynced.get(target.node);
      if (before !== undefined && before !== reply.boot)
        throw new ChunkError('NoChunk', `${target.node} was rebooted and lost writes that were not synced`);
      return reply;
    });
    this.#syncedStamp = Math.max(this.#syncedStamp, stamp);
    // Writes that were acknowledged meanwhile need another sync.
    if (this.#stamp === stamp) this.#unsynced.clear();
  }

  /** Switches to new replicas. Call it only when no write is in progress. */
  moveTo(location: RandomLocation): void {
    this.#location = { ...location, ticket: location.ticket ?? this.#location?.ticket };
    this.#failedReplicas.clear();
    this.#owner.moved(this.#index);
  }

  /**
   * Called when a node did not answer for another chunk. Forgets the location, so that the next write asks a master again instead of waiting for a
   * server that is known to be down. The replica is dropped only at that write, since it has missed nothing before.
   */
  suspect(node: string): void {
    if (this.#running === 0 && !this.#recovering && this.#location?.replicas.some((each) => each.node === node)) this.#location = undefined;
  }

  /** Sends a change to all replicas, and notes its stamp as acknowledged. */
  async #change(durable: boolean, send: Send): Promise<void> {
    let accepted = await this.#onAll(send);
    const stampsBefore = accepted.replies.flatMap(({ stampBefore }) => stampBefore ?? []);
    // Stamps reveal a replica that a disk snapshot has rolled back. If it had no stamp yet, only a new version can reveal that, so raise it.
    if (stampsBefore.includes(0) && this.#location === accepted.location) await this.#startRecovery(accepted.location, undefined);
    // A later write has overtaken this one, so the stamp does not prove that a replica has both. Send an empty write with a new stamp.
    if (stampsBefore.some((before) => before >= accepted.stamp)) {
      this.#sentStamp = Math.max(this.#sentStamp, ...stampsBefore);
      const empty = { offset: 0, crc: crc(NO_BYTES), durable };
      accepted = await this.#onAll((server, target) =>
        server.randomWrite({ ...target, ...empty }, { attachment: NO_BYTES, timeoutMs: this.#timeoutMs }),
      );
    }
    const { location, stamp, replies } = accepted;
    if (!durable)
      for (const [i, { node }] of location.replicas.entries()) if (!this.#unsynced.has(node)) this.#unsynced.set(node, replies[i]!.boot);
    if (stampsBefore.length === 0) return; // none of the servers keeps stamps
    this.#chunk = location.chunk;
    this.#stamp = Math.max(this.#stamp, stamp);
    if (durable) this.#syncedStamp = Math.max(this.#syncedStamp, stamp);
  }

  async #onAll(send: Send): Promise<Accepted> {
    this.#running++;
    try {
      for (let attempt = 1; ; attempt++) {
        if (this.#recovering) await this.#recovering;
        const location = await this.location();
        const stamp = (this.#sentStamp = (this.#sentStamp || (location.stamp ?? 0) + STAMP_GAP) + 1);
        const results = await Promise.allSettled(location.replicas.map((replica) => this.#sendTo(location, replica, stamp, send)));
        const failures = results.flatMap((result, i) =>
          result.status === 'rejected' ? [{ node: location.replicas[i]!.node, error: result.reason }] : [],
        );
        if (failures.length === 0)
          return { location, stamp, replies: results.map((result) => (result as PromiseFulfilledResult<Reply>).value) };
        if (failures.length === results.length && failures.every(({ error }) => hasCode(error, 'NoSpace')))
          throw new PanguError('ENOSPC', `${this.#owner.path}: the disks of chunk ${location.chunk} are full`, {
            cause: failures[0]!.error,
          });
        if (attempt === TRIES_MAX) throw this.#tooFewReplicas(failures[0]!.error);
        for (const { node, error } of failures) this.#recordFailure(location, node, error);
        if (this.#location === location) await this.#startRecovery(location, failures[0]!.error);
      }
    } finally {
      this.#running--;
    }
  }

  #startRecovery(location: RandomLocation, error: unknown): Promise<void> {
    this.#recovering ??= this.#recover(location, error).finally(() => {
      this.#recovering = undefined;
    });
    return this.#recovering;
  }

  async #sendTo(location: RandomLocation, { node, address }: Replica, stamp: number, send: Send): Promise<Reply> {
    const { chunk, version, ticket } = location;
    if (address === undefined) throw new Error(`${node} is not registered`);
    for (let attempt = 1; ; attempt++) {
      try {
        const stampMin = Math.max(location.stamp ?? 0, this.#stamp);
        return await send(this.#owner.context.chunkServerAt(address), { node, chunk, version, stamp, stampMin, ticket });
      } catch (error) {
        // The server has answered and written nothing, so the write can be sent again with the same version.
        if (!hasCode(error, 'Copying') || attempt === COPYING_TRIES_MAX) throw error;
      }
    }
  }

  #recordFailure(location: RandomLocation, node: string, error: unknown): void {
    if (this.#location !== location) return;
    if (hasCode(error, 'BadRange', 'InvalidRequest')) throw error;
    if (hasCode(error, 'NoTicket')) this.#ticketRefused = true;
    // StaleVersion is no failure of the replica: a master updates a replica that has another version or is stale.
    else if (!hasCode(error, 'StaleVersion')) this.#failedReplicas.set(node, { isBroken: hasCode(error, ...BROKEN_REPLICA_CODES) });
    this.#owner.context.log.warn(
      { chunk: location.chunk, node, version: location.version, error: messageOf(error) },
      'random.write.failed',
    );
  }

  async #recover(location: RandomLocation, error: unknown): Promise<void> {
    const { context, file, minReplicas, quorum, patienceMs } = this.#owner;
    try {
      if (this.#ticketRefused) {
        this.#ticketRefused = false;
        this.#location = await this.#owner.allocate(this.#index);
        return;
      }
      await this.#keepRestarted(location);
      for (const [node, { isBroken }] of this.#failedReplicas) {
        context.failures.note(node, context.clock.monotonicMs());
        if (!isBroken) this.#owner.suspect(node);
      }
      const giveUpAtMs = context.clock.monotonicMs() + patienceMs;
      let current = location;
      let survivors = location.replicas.map(({ node }) => node).filter((node) => !this.#failedReplicas.has(node));
      // Several unresponsive servers suggest an outage that may also affect those that just answered, so probe all of them again.
      if ([...this.#failedReplicas.values()].filter(({ isBroken }) => !isBroken).length > 1) survivors = [];
      for (;;) {
        if (survivors.length < Math.max(1, minReplicas) && !(await this.#awaitOthers(current, survivors)))
          throw this.#tooFewReplicas(error);
        try {
          const { chunk, version } = current;
          this.moveTo(
            await context.masters.bumpVersion({ file, epoch: this.#owner.epoch(), chunk, version, stamp: this.#stamp, survivors, quorum }),
          );
          return;
        } catch (failure) {
          // A server that had just answered failed before it got the new version. It has everything that was acknowledged, so wait for it.
          if (!hasCode(failure, 'EIO') || context.clock.monotonicMs() >= giveUpAtMs) throw failure;
          await context.clock.sleep(PAUSE_MS);
          current = await this.#owner.allocate(this.#index);
          survivors = [];
        }
      }
    } catch (failure) {
      if (hasCode(failure, 'ESTALE', 'ENOENT')) this.#owner.failed(failure);
      throw failure;
    }
  }

  /** Clears the failure of a server that is back at another address, so that it keeps its replica. The master checks that the replica is complete. */
  async #keepRestarted(location: RandomLocation): Promise<void> {
    const unreachable = location.replicas.filter(({ node }) => this.#failedReplicas.get(node)?.isBroken === false);
    if (unreachable.length === 0) return;
    const { replicas } = await this.#owner.allocate(this.#index);
    for (const { node, address } of unreachable)
      if (replicas.some((current) => current.node === node && current.address !== undefined && current.address !== address))
        this.#failedReplicas.delete(node);
  }

  /**
   * If too few replicas are left, waits for those that were only unreachable. They have everything that was acknowledged, because nothing was
   * acknowledged without them. Once enough are back, the rest get a little longer. Adds to `survivors`; returns false if there are still too few.
   */
  async #awaitOthers(location: RandomLocation, survivors: string[]): Promise<boolean> {
    const { context, minReplicas, patienceMs } = this.#owner;
    const isAwaited = ({ node }: { node: string }): boolean => !survivors.includes(node) && !this.#failedReplicas.get(node)?.isBroken;
    let giveUpAtMs = context.clock.monotonicMs() + patienceMs;
    let isEnough = false;
    for (;;) {
      const current = await this.#owner.allocate(this.#index);
      await Promise.all(
        current.replicas.filter(isAwaited).map(async (replica) => {
          if (await this.#isUsable(current, replica)) survivors.push(replica.node);
        }),
      );
      if (!isEnough && survivors.length >= Math.max(1, minReplicas)) {
        isEnough = true;
        giveUpAtMs = context.clock.monotonicMs() + Math.min(RANDOM_RETURN_MS, patienceMs);
      }
      if ((isEnough && !current.replicas.some(isAwaited)) || context.clock.monotonicMs() >= giveUpAtMs) return isEnough;
      await context.clock.sleep(PAUSE_MS);
      if (current.version === location.version) continue;
      // Another process changed the chunk. The master then returns the current state, whichever survivors are named.
      if (survivors.length === 0) survivors.push(...current.replicas.map(({ node }) => node));
      return true;
    }
  }

  async #isUsable({ chunk, version, ticket }: RandomLocation, { node, address }: Replica): Promise<boolean> {
    if (address === undefined) return false;
    try {
      const { boot } = await this.#owner.context
        .chunkServerAt(address)
        .randomSync({ node, chunk, version, ticket }, { timeoutMs: PROBE_TIMEOUT_MS });
      const before = this.#unsynced.get(node);
      return before === undefined || before === boot;
    } catch (error) {
      if (hasCode(error, ...BROKEN_REPLICA_CODES)) this.#failedReplicas.set(node, { isBroken: true });
      return hasCode(error, 'StaleVersion');
    }
  }

  #tooFewReplicas(error: unknown): PanguError {
    const { path, file } = this.#owner;
    const chunk = this.#location?.chunk;
    return new PanguError('EIO', `${path}: too few replicas of chunk ${chunk} accept writes: ${messageOf(error)}`, {
      cause: error,
      details: { chunk, file },
    });
  }
}
