import { hasCode, messageOf } from '../../base/errors.ts';
import { inParallelUntilFailure } from '../../base/in-parallel.ts';
import { ChunkError } from '../chunk-contract.ts';
import { type FileStat, PanguError, type PanguFile, type ReadOptions } from '../contract.ts';
import { splitByChunkIndex } from '../core/random-access-ranges.ts';
import { orderReplicas } from '../core/replica-order.ts';
import { crc } from '../crc.ts';
import { RANDOM_TRANSFER_BYTES_MAX } from '../random-chunk-contract.ts';
import type { RandomLocation } from '../random-contract.ts';
import type { ClientContext } from './context.ts';
import { type Located, RandomLocations } from './random-locations.ts';
import { reportBadReplica } from './report-bad-replica.ts';

const READ_TIMEOUT_MS = 5_000;
/** Timeout of the first attempt: a slower server may hang, so another one is asked. If all are slow, the next attempt gives them more time. */
const FIRST_TIMEOUT_MS = 1_000;
/** Maximum number of parallel requests of one read. */
const PARALLEL_MAX = 8;
const RETRY_TIMEOUT_MS_DEFAULT = 8_000;
const PAUSE_MS = 250;
/** Errors that concern the replica and not its server: they are reported to a master. */
const BAD_REPLICA_CODES = ['BadChecksum', 'DiskFailed'];

/**
 * Reads a random-access file, and never from a stale replica. Two counters of each chunk ensure that:
 * - Its version, which a master raises when it drops a replica that missed a write. A chunk's location (version and replicas) is cached briefly
 *   (random-locations.ts), and bytes count only if the location is still valid when they arrive (master/random/random-replicas.ts).
 * - Its stamp, which the writer raises with each write. A replica refuses a read that names a higher stamp, so a rolled-back disk is never read.
 * While the file is open for writing, all readers of a chunk use the same replica as long as it answers. A write in progress reaches the replicas at
 * different times, so otherwise readers could see it appear and disappear.
 */
export class RandomReader implements PanguFile {
  readonly path: string;
  readonly stat: FileStat;
  readonly #context: ClientContext;
  readonly #file: string;
  readonly #patienceMs: number;
  readonly #chunkBytes: number;
  readonly #locations: RandomLocations;
  readonly #stampOf: ((index: number) => number) | undefined;
  /** Locations for which a replica was reported as outdated, so that not every read reports it. */
  readonly #reported = new WeakSet<RandomLocation>();
  /** Serial numbers of the last request to a master, and of the request that `#size` and `#open` come from. */
  #requestSerial = 0;
  #appliedSerial = 0;
  #size: number;
  #open: boolean;
  #closed = false;

  /** `patienceMs`: how long a read is retried. `stampOf`: set if the file's writer reads; gives the stamp of its last acknowledged write to a chunk. */
  constructor(
    context: ClientContext,
    file: string,
    stat: FileStat,
    { patienceMs = RETRY_TIMEOUT_MS_DEFAULT }: ReadOptions = {},
    stampOf?: (index: number) => number,
  ) {
    this.#stampOf = stampOf;
    this.#context = context;
    this.#file = file;
    this.#patienceMs = patienceMs;
    this.path = stat.path;
    this.stat = stat;
    this.#chunkBytes = stat.chunkBytes;
    this.#locations = new RandomLocations(context.clock, (indexes) => this.#locate(indexes));
    this.#size = stat.size;
    this.#open = stat.state === 'open';
  }

  get length(): number {
    return this.#size;
  }

  async refreshLength(): Promise<void> {
    await this.#locate([]);
  }

  async read(position: number, length: number): Promise<Buffer> {
    if (this.#closed) throw new PanguError('EBADF', `${this.path} is closed`);
    checkRange(position, length);
    // The caller wants more than the known length, so check whether the file has grown.
    if (position + length > this.#size) await this.refreshLength();
    return this.readUpTo(position, length, this.#size);
  }

  /** Reads with a given file size, without asking a master for it. The file's writer calls this directly. */
  async readUpTo(position: number, length: number, size: number): Promise<Buffer> {
    const bytes = Buffer.alloc(Math.max(0, Math.min(position + length, size) - position));
    const ranges = splitByChunkIndex(position, bytes.length, this.#chunkBytes, RANDOM_TRANSFER_BYTES_MAX);
    const giveUpAtMs = this.#context.clock.monotonicMs() + this.#patienceMs;
    // Locate the chunks of all pieces together. A single piece locates its chunk itself.
    const existing = ranges.length > 1 ? await this.#locations.find([...new Set(ranges.map(({ index }) => index))]) : undefined;
    await inParallelUntilFailure(ranges, Math.min(PARALLEL_MAX, ranges.length), async ({ index, offset, length: piece, start }) => {
      if (existing && !existing.has(index)) return;
      const read = await this.#readPiece(index, offset, piece, giveUpAtMs);
      if (read) bytes.set(read, start);
    });
    return bytes;
  }

  /** Forgets the location of a chunk that was moved or created; without an index, of all chunks. */
  forget(index?: number): void {
    this.#locations.forget(index);
  }

  async write(): Promise<void> {
    throw this.#readOnly();
  }

  async pwrite(): Promise<void> {
    throw this.#readOnly();
  }

  async truncate(): Promise<void> {
    throw this.#readOnly();
  }

  async discard(): Promise<void> {
    throw this.#readOnly();
  }

  async flush(): Promise<void> {
    throw this.#readOnly();
  }

  async sync(): Promise<void> {
    throw this.#readOnly();
  }

  async close(): Promise<FileStat> {
    this.#closed = true;
    return this.stat;
  }

  async abort(): Promise<void> {
    this.#closed = true;
  }

  #readOnly(): PanguError {
    return new PanguError('EBADF', `${this.path} is open for reading`);
  }

  /** Returns undefined if the chunk does not exist, so that it reads as zeros. */
  async #readPiece(index: number, offset: number, length: number, giveUpAtMs: number): Promise<Buffer | undefined> {
    const { clock, failures } = this.#context;
    for (let round = 1; ; round++) {
      let error: unknown = new Error('no server of this chunk is up');
      let mayRecover = false;
      const located = await this.#find(index);
      if (!located) return undefined;
      const { chunk, version, ticket } = located.location;
      const stampMin = Math.max(located.location.stamp ?? 0, this.#stampOf?.(index) ?? 0);
      let reply: { node: string; bytes: Buffer } | undefined;
      for (const { node, address } of this.#orderReplicas(located.location)) {
        if (address === undefined) {
          mayRecover = true;
          continue;
        }
        try {
          const { body, attachment } = await this.#context
            .chunkServerAt(address)
            .randomRead(
              { node, chunk, version, stampMin, offset, length, ticket },
              { timeoutMs: round === 1 ? FIRST_TIMEOUT_MS : READ_TIMEOUT_MS },
            );
          if (attachment.length !== length || crc(attachment) !== body.crc)
            throw new ChunkError('BadChecksum', `bytes of chunk ${chunk} from ${node} do not match their checksums`, {
              details: { offset },
            });
          reply = { node, bytes: attachment };
          break;
        } catch (failure) {
          error = failure;
          mayRecover = true;
          if (hasCode(failure, 'StaleVersion') && (round > 1 || Number(failure.details.version) <= version)) {
            if (!this.#reported.has(located.location)) reportBadReplica(this.#context, chunk, node, failure);
            this.#reported.add(located.location);
            continue;
          }
          // The cached version or ticket is outdated: get new ones from a master.
          if (hasCode(failure, 'StaleVersion', 'NoTicket')) break;
          failures.note(node, clock.monotonicMs());
          if (hasCode(failure, ...BAD_REPLICA_CODES)) reportBadReplica(this.#context, chunk, node, failure);
        }
      }
      if (reply) {
        if (clock.monotonicMs() <= located.untilMs || (await this.#isStillValid(located.location, reply.node))) return reply.bytes;
        error = new Error('the replicas of the chunk changed during the read');
        mayRecover = true;
      } else this.forget(index);
      if (round > 1 && (!mayRecover || clock.monotonicMs() >= giveUpAtMs))
        throw new PanguError('EIO', `${this.path}: no replica of chunk ${chunk} can be read: ${messageOf(error)}`, {
          cause: error,
          details: { chunk, file: this.#file },
        });
      if (round > 1) await clock.sleep(PAUSE_MS);
    }
  }

  #orderReplicas({ replicas }: RandomLocation): RandomLocation['replicas'] {
    const { clock, failures, random, node: own } = this.#context;
    const failed = (node: string): boolean => failures.isRecent(node, clock.monotonicMs());
    // Any replica will do for a closed file, and for the writer, which never reads a range while writing it. Other readers keep a fixed order.
    if (!this.#open || this.#stampOf) return orderReplicas(replicas, { own, failed, random });
    return [...replicas].sort((a, b) => Number(failed(a.node)) - Number(failed(b.node)));
  }

  async #find(index: number): Promise<Located | undefined> {
    return (await this.#locations.find([index])).get(index);
  }

  /** Checks a replica whose location has expired. It has missed no write if the chunk still has the same version and this replica. */
  async #isStillValid({ index, chunk, version }: RandomLocation, node: string): Promise<boolean> {
    const now = (await this.#find(index))?.location;
    return now?.chunk === chunk && now.version === version && now.replicas.some((replica) => replica.node === node);
  }

  async #locate(indexes: number[]): Promise<RandomLocation[]> {
    const serial = ++this.#requestSerial;
    try {
      const { size, open, chunks } = await this.#context.masters.randomLocate({ file: this.#file, indexes });
      // Replies to parallel requests arrive in any order.
      if (serial > this.#appliedSerial) {
        this.#appliedSerial = serial;
        this.#size = size;
        this.#open = open;
      }
      return chunks;
    } catch (error) {
      if (hasCode(error, 'ENOENT')) throw new PanguError('ENOENT', `${this.path} was removed while it was read`, { cause: error });
      throw error;
    }
  }
}

export function checkRange(position: number, length: number): void {
  if (!Number.isSafeInteger(position) || position < 0) throw new PanguError('EINVAL', `position ${position}`);
  if (!Number.isSafeInteger(length) || length < 0) throw new PanguError('EINVAL', `length ${length}`);
}
