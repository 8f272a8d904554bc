import { mkdir, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { hasCode, ignoreCodes, messageOf } from '../../../base/errors.ts';
import { type Logger, silentLogger } from '../../../base/log.ts';
import { ChunkError } from '../../chunk-contract.ts';
import { blockChecksum, FIRST_STAMP, RANDOM_BLOCK_BYTES } from '../../core/random-format.ts';
import { canHoldStamp, type JournalRecord, recordBytes, SEGMENT_BYTES_DEFAULT, SPARE_SEGMENTS } from '../../core/random-journal.ts';
import { crc } from '../../crc.ts';
import { DirectorySync } from '../directory-sync.ts';
import type { Quarantine } from '../disks/quarantine.ts';
import { Checkpointer } from './checkpointer.ts';
import { diskBytesOf } from './disk-bytes-of.ts';
import { type Commit, Journal } from './journal.ts';
import { LazyJournal } from './lazy-journal.ts';
import { OpenRandomChunks } from './open-random-chunks.ts';
import { badRange, type Expected, type RandomChunk } from './random-chunk.ts';
import { SharedFiles } from './shared-files.ts';
import { SpareSpace } from './spare-space.ts';

export interface RandomStoreOptions {
  segmentBytes?: number;
  log?: Logger;
}

/** A request that changes a chunk. `stamp`, the write sequence number, is absent if the client uses no stamps, or a replica is being copied. */
type Change = Expected & { stamp?: number | undefined; durable: boolean };

/**
 * A chunk server's chunks of random-access files, `<directory>/chunks/<chunk>`, and a journal to which all changes are written first. A write is
 * acknowledged when its journal record is on disk: one sequential write and one sync, shared with all writes that arrive meanwhile. The blocks stay
 * in memory and are checkpointed (copied to the chunk's file) when the journal's segment is full. So a block that is written a hundred times is
 * copied once. After a crash the journal is replayed before any request is answered. Each block of 4 KiB then has its content from before
 * or after a write. An acknowledged write is complete; of any other, either the whole record (up to 1 MiB) or nothing is there. With `durable` false,
 * a write is acknowledged when it is in the kernel's memory: it survives the end of this process, but not a power failure.
 */
export class RandomStore {
  readonly #path: string;
  readonly #log: Logger;
  readonly #segmentBytes: number;
  #chunks: OpenRandomChunks;
  readonly #directory: DirectorySync;
  readonly #journal = new LazyJournal(() => this.#openJournal());
  readonly #checkpointer: Checkpointer;
  readonly #space: SpareSpace;
  readonly #files: SharedFiles;

  private constructor(path: string, { segmentBytes = SEGMENT_BYTES_DEFAULT, log = silentLogger }: RandomStoreOptions) {
    this.#path = path;
    this.#segmentBytes = segmentBytes;
    this.#log = log;
    this.#directory = new DirectorySync(join(path, 'chunks'));
    this.#checkpointer = new Checkpointer(() => this.#directory.sync(), log);
    this.#space = new SpareSpace(path, SPARE_SEGMENTS * this.#segmentBytes);
    this.#files = new SharedFiles(path, this.#space);
    this.#chunks = new OpenRandomChunks(path, this.#files);
  }

  /**
   * Replays an existing journal now; otherwise one is created when it is first needed. Errors: BadChecksum (the journal is damaged, so none of
   * its chunks can be trusted).
   */
  static async open(path: string, options: RandomStoreOptions = {}): Promise<RandomStore> {
    const store = new RandomStore(path, options);
    const existing = await readdir(join(path, 'journal')).catch(() => []);
    if (existing.length > 0) {
      // Do not fail here: requests for a chunk get this error, and readers use another replica. The files stay on disk for inspection.
      await store.#journal.begin().catch((error) => store.#log.error({ path, error: messageOf(error) }, 'random.journal.failed'));
    }
    return store;
  }

  /** Errors: DiskFailed. */
  freeBytes = (): Promise<number> => this.#space.freeBytes();

  /** Whether there is such a chunk. This is also true for chunks whose state is unknown because the journal cannot be read. */
  async has(chunk: string): Promise<boolean> {
    return this.#use(chunk, async () => true).catch((error) => !hasCode(error, 'NoChunk') && this.#chunks.isOnDisk(chunk));
  }

  /** Creates a chunk, unless it exists with this version. Errors: StaleVersion (it exists with another version), NoSpace. */
  async make(chunk: string, capacityBytes: number, version: number): Promise<void> {
    if (!this.#journal.isStarted) await this.#assertFreeSpace();
    await this.#journal.begin();
    if (await this.has(chunk)) {
      await this.#use(chunk, async (existing) => existing.assertCurrent({ version }));
      return this.sync();
    }
    await this.#assertFreeSpace();
    const commit = await this.#withJournalSpace(recordBytes(chunk, 0), (journal) => {
      if (this.#chunks.isOpen(chunk)) return undefined;
      const made = this.#chunks.make(chunk, capacityBytes, version);
      return this.#record(journal, made, { kind: 'make' }, true);
    });
    // Another caller created the chunk first. Start over, to check its version.
    if (!commit) return this.make(chunk, capacityBytes, version);
    await commit.promise;
  }

  /** Call before `clone`. Clones share files copy-on-write, so this checkpoints the journal: the files are complete, and no restart writes them. */
  async prepareClones(chunks: readonly string[]): Promise<void> {
    for (const chunk of chunks) {
      // `clone` reports the errors of single chunks.
      if (await this.#use(chunk, async (file) => !file.isShared).catch(() => false)) return this.#checkpointAll(await this.#journal.get());
    }
  }

  /** Creates `chunk` with the bytes of `from`, which must have at least this version. Errors: those of `RandomChunk.cloneAs`. */
  clone(from: string, { version, stampMin, chunk }: Expected & { chunk: string }): Promise<void> {
    return this.#use(from, async (file) => {
      file.assertCurrent({ version: Math.max(version, file.version), stampMin });
      await file.cloneAs(chunk);
    });
  }

  /**
   * Writes bytes at an offset, and returns the chunk's previous stamp. A chunk shared with a clone is copied first; `copyWaitMs` limits the wait, not
   * the copy. Errors: NoChunk, StaleVersion, BadRange, NoSpace, DiskFailed, BadChecksum (a partly changed block is damaged), Copying.
   */
  write(chunk: string, write: Change & { offset: number; bytes: Uint8Array; copyWaitMs?: number }): Promise<number> {
    const { offset, bytes, copyWaitMs } = write;
    return this.#use(chunk, async (file) => {
      file.assertCurrent(write);
      const end = offset + bytes.length;
      if (end > file.capacityBytes) throw badRange(file, `${end} bytes exceed the capacity of ${file.capacityBytes}`);
      if (bytes.length === 0) return this.#stampOnly(file, write);
      await this.#assertFreeSpace();
      if (file.isShared && copyWaitMs !== undefined)
        await awaitCopy(
          chunk,
          this.#use(chunk, (same) => same.unshare()),
          copyWaitMs,
        );
      const first = Math.floor(offset / RANDOM_BLOCK_BYTES);
      const count = Math.ceil(end / RANDOM_BLOCK_BYTES) - first;
      const at = offset - first * RANDOM_BLOCK_BYTES;
      const partialBlocks = { head: at > 0 ? first : undefined, tail: end % RANDOM_BLOCK_BYTES > 0 ? first + count - 1 : undefined };
      return this.#change(file, write, { count, ...partialBlocks }, (head, tail) => {
        const image = Buffer.allocUnsafeSlow(count * RANDOM_BLOCK_BYTES);
        if (head) image.set(head, 0);
        if (tail) image.set(tail, (count - 1) * RANDOM_BLOCK_BYTES);
        image.set(bytes, at);
        const blocks = Array.from({ length: count }, (_, i) => image.subarray(i * RANDOM_BLOCK_BYTES, (i + 1) * RANDOM_BLOCK_BYTES));
        file.change({ end: Math.max(file.end, end) });
        return { kind: 'write', firstBlock: first, blocks };
      });
    });
  }

  /** Truncates the chunk: it reads as zeros from `length` on. @returns the chunk's stamp before the truncation */
  cut(chunk: string, cut: Change & { length: number }): Promise<number> {
    const { length } = cut;
    return this.#use(chunk, async (file) => {
      file.assertCurrent(cut);
      if (length >= file.end) return this.#stampOnly(file, cut);
      const part = length % RANDOM_BLOCK_BYTES;
      const first = Math.floor(length / RANDOM_BLOCK_BYTES);
      const head = part > 0 ? first : undefined;
      return this.#change(file, cut, { count: 1, head }, (kept) => {
        const blocks: Uint8Array[] = [];
        if (kept) {
          const image = Buffer.alloc(RANDOM_BLOCK_BYTES);
          image.set(kept.subarray(0, part));
          blocks.push(image);
        }
        file.change({ end: Math.min(file.end, length) });
        return { kind: 'cut', firstBlock: first, blocks };
      });
    });
  }

  /**
   * Raises the replica's version; never lowers it. A replica without a stamp gets `stampMin`. Errors: NoChunk, StaleVersion (it has a newer version,
   * or is stale).
   */
  setVersion(chunk: string, version: number, stampMin?: number): Promise<{ stamp: number; end: number; digest: number }> {
    return this.#use(chunk, async (file) => {
      file.assertCurrent({ version: Math.min(version, file.version), stampMin });
      if (file.version < version) {
        await this.#withJournalSpace(recordBytes(chunk, 0), (journal) => {
          if (file.version >= version) return;
          file.change({ version, stamp: file.stamp || Math.max(stampMin ?? 0, FIRST_STAMP) });
          this.#record(journal, file, { kind: 'version' }, true);
        });
      }
      // Sync even if the version was already set: the version and the blocks that the digest covers may not be on disk yet.
      await this.#journal.get().then((journal) => journal.sync());
      return { stamp: file.stamp, end: file.end, digest: file.digest() };
    });
  }

  read(chunk: string, read: Expected & { offset: number; length: number }): Promise<Buffer> {
    return this.#use(chunk, async (file) => {
      file.assertCurrent(read);
      if (read.offset + read.length > file.capacityBytes) throw badRange(file, `a read up to ${read.offset + read.length}`);
      const bytes = await file.read(read.offset, read.length);
      file.assertCurrent(read);
      return bytes;
    });
  }

  /** Errors: NoChunk, StaleVersion. */
  assertCurrent(chunk: string, expected: Expected): Promise<void> {
    return this.#use(chunk, async (file) => file.assertCurrent(expected));
  }

  /** Checks that the replica has all writes up to `stampMin`. Errors: NoChunk, StaleVersion. */
  assertComplete(chunk: string, stampMin: number | undefined): Promise<void> {
    return this.#use(chunk, async (file) => file.assertComplete(stampMin));
  }

  /** Sets the chunk's end and stamp, and syncs everything. Call it once all the chunk's blocks are up to date. */
  async setEnd(chunk: string, { version, end, stamp }: { version: number; end: number; stamp?: number }): Promise<void> {
    await this.#use(chunk, (file) =>
      this.#withJournalSpace(recordBytes(chunk, 0), async (journal) => {
        file.assertCurrent({ version });
        file.change({ end, stamp });
        await this.#record(journal, file, { kind: 'version' }, true).promise;
      }),
    );
  }

  /** The checksum of each block, and the end of the chunk. */
  sums(chunk: string): Promise<{ version: number; stamp: number; end: number; sums: Uint32Array; digest: number }> {
    return this.#use(chunk, async (file) => {
      const { version, stamp, end } = file;
      return { version, stamp, end, sums: file.sums(), digest: file.digest() };
    });
  }

  /** Syncs everything that was acknowledged so far. */
  async sync(): Promise<void> {
    if (this.#journal.isStarted) await (await this.#journal.get()).sync();
  }

  /** Checks the chunk's header and the size of its file, without reading its data. Errors: NoChunk, StaleVersion, BadChecksum, BadRange, DiskFailed. */
  inspect(chunk: string, capacityBytes: number, expected: Partial<Expected> = {}): Promise<void> {
    return this.#journal.get().then(() => this.#chunks.inspect(chunk, capacityBytes, expected));
  }

  /** Reads and verifies the whole chunk; calls `pause` after each piece. Errors: BadChecksum. */
  verify(chunk: string, pause = async (_bytes: number): Promise<void> => {}): Promise<void> {
    return this.#use(chunk, async (file) => {
      await file.recheckFile();
      const step = 256 * RANDOM_BLOCK_BYTES;
      for (let at = 0; at < file.capacityBytes; at += step)
        await pause((await file.read(at, Math.min(step, file.capacityBytes - at))).length);
    });
  }

  async delete(chunk: string): Promise<void> {
    if (!this.#journal.isStarted) return;
    try {
      await this.#use(chunk, async (file) => {
        const commit = await this.#withJournalSpace(recordBytes(chunk, 0), (journal) => {
          if (file.deleted) return undefined;
          this.#chunks.forget(file);
          return this.#record(journal, file, { kind: 'delete' }, true);
        });
        await commit?.promise;
      });
    } catch (error) {
      // If there is no file on disk either, the chunk does not exist, whatever is wrong with the journal.
      if (!hasCode(error, 'NoChunk', 'BadChecksum') && this.#chunks.isOnDisk(chunk)) throw error;
    }
    await this.#chunks.unlink(chunk);
  }

  /** Moves a chunk that has no row in the database to quarantine. The next request for it restores it. @returns whether it existed */
  async moveToQuarantine(chunk: string, nowMs: number): Promise<boolean> {
    if (!(await this.has(chunk))) return false;
    await this.#checkpointAll(await this.#journal.get());
    return this.#chunks.moveToQuarantine(chunk, nowMs);
  }

  async usage(): Promise<{ chunkBytes: number; journalBytes: number }> {
    const chunkBytes = (await diskBytesOf(join(this.#path, 'chunks'))) + (await diskBytesOf(join(this.#path, 'shared')));
    return { chunkBytes, journalBytes: await this.#journal.usedBytes() };
  }

  list(): Promise<string[]> {
    return this.#chunks.list();
  }

  get path(): string {
    return this.#path;
  }

  get quarantine(): Quarantine | undefined {
    return this.#chunks.quarantine;
  }

  /** Copies everything from the journal to the chunk files. No operation may be running or follow. */
  async close(): Promise<void> {
    this.#checkpointer.close();
    const journal = this.#journal.isStarted ? await this.#journal.get().catch(() => undefined) : undefined;
    if (journal) {
      await this.#checkpointAll(journal).catch(() => {});
      journal.close();
    }
    for (const file of this.#chunks.all()) file.close();
    this.#directory.close();
    this.#files.close();
  }

  /**
   * Changes a range of blocks, and returns the chunk's previous stamp. The first and last block may be partly written (`head`, `tail`). Their other
   * bytes are taken in the same tick as the change, because other operations may change or checkpoint a block while it is being read.
   */
  async #change(
    file: RandomChunk,
    request: Change,
    { count, head, tail }: BlockRange,
    change: (head: Uint8Array | undefined, tail: Uint8Array | undefined) => Pick<JournalRecord, 'kind' | 'firstBlock' | 'blocks'>,
  ): Promise<number> {
    const currentBytes = (block: number | undefined, read: Uint8Array | undefined): Uint8Array | undefined => {
      const held = block === undefined ? undefined : file.buffered(block);
      return held ? (held.bytes ?? ZERO_BLOCK) : read;
    };
    for (;;) {
      if (file.isShared) await file.unshare();
      const fileChangeCount = file.fileChangeCount;
      const [headRead, tailRead] = await Promise.all([head, tail].map((block) => (block === undefined ? undefined : file.block(block))));
      const stampBefore = await this.#withJournalSpace(recordBytes(file.id, count) + recordBytes(file.id, 0), (journal) => {
        file.assertCurrent(request);
        if (file.fileChangeCount !== fileChangeCount || file.isShared) return undefined;
        return this.#recordStamped(journal, file, request, change(currentBytes(head, headRead), currentBytes(tail, tailRead)));
      });
      if (stampBefore !== undefined) return stampBefore;
    }
  }

  async #stampOnly(file: RandomChunk, request: Change): Promise<number> {
    return await this.#withJournalSpace(recordBytes(file.id, 0), (journal) => {
      file.assertCurrent(request);
      return this.#recordStamped(journal, file, request, { kind: 'version' });
    });
  }

  /** Journals a change with its stamp and waits for the commit. @returns the chunk's stamp before the change */
  async #recordStamped(journal: Journal, file: RandomChunk, { stamp = 0, durable }: Change, record: NewRecord): Promise<number> {
    const stampBefore = file.stamp;
    file.change({ stamp: Math.max(stampBefore, stamp) });
    const commit = this.#record(journal, file, record, durable);
    const isStamped = canHoldStamp(file.id, record.blocks?.length ?? 0);
    await (isStamped ? commit : this.#record(journal, file, { kind: 'version' }, durable)).promise;
    return stampBefore;
  }

  /** Changes the state in memory and adds the journal record in the same tick. */
  #record(journal: Journal, file: RandomChunk, { kind, firstBlock = 0, blocks = [] }: NewRecord, durable: boolean): Commit {
    const sums = blocks.map((block) => blockChecksum(block, crc));
    const { id: chunk, capacityBytes, version, stamp, end, base } = file;
    const record: JournalRecord = { kind, chunk, capacityBytes, version, stamp, end, base, firstBlock, blocks, sums };
    const commit = journal.add(record, durable);
    this.#apply(file, record, commit);
    return commit;
  }

  #apply(file: RandomChunk, { kind, firstBlock, blocks, sums }: JournalRecord, commit: Commit | undefined): void {
    if (kind !== 'write' && kind !== 'cut') return;
    blocks.forEach((bytes, i) => {
      file.buffer(firstBlock + i, { bytes: sums[i] === 0 ? undefined : bytes, sum: sums[i]!, commit });
    });
    if (kind === 'cut') file.zeroFrom(firstBlock + blocks.length);
  }

  async #replay(record: JournalRecord): Promise<void> {
    const { kind, chunk, capacityBytes, version, stamp, end, base } = record;
    let file = await this.#chunks.load(chunk, base).catch(ignoreCodes('NoChunk', 'BadChecksum'));
    if (kind === 'delete') {
      if (file) this.#chunks.forget(file);
      return this.#chunks.unlink(chunk);
    }
    if (!file) {
      // The chunk is deleted by a later record, or its file is damaged or missing. Requests for it get the error.
      if (kind !== 'make') return;
      file = this.#chunks.make(chunk, capacityBytes, version);
    }
    file.change({ version, stamp, end });
    this.#apply(file, { ...record, blocks: record.blocks.map((block) => Uint8Array.from(block)) }, undefined);
  }

  async #openJournal(): Promise<Journal> {
    // Discard the chunks that an earlier attempt to open the journal has loaded.
    for (const file of this.#chunks.all()) file.close();
    this.#chunks = new OpenRandomChunks(this.#path, this.#files);
    await mkdir(join(this.#path, 'chunks'), { recursive: true });
    await this.#chunks.openQuarantine();
    await this.#files.removeGarbage(async (chunk) => (await this.quarantine?.find(chunk)) !== undefined);
    const parentSync = new DirectorySync(this.#path);
    const journal = await Journal.open(
      join(this.#path, 'journal'),
      { segmentBytes: this.#segmentBytes, checkpointed: () => this.#checkpointer.done, onRotate: () => this.#beginCheckpoint() },
      (record) => this.#replay(record),
    );
    await parentSync.sync();
    parentSync.close();
    if (journal.wasReplayed) {
      this.#beginCheckpoint();
      await this.#checkpointer.done;
    }
    this.#chunks.replayed();
    await journal.begin();
    const journalSync = new DirectorySync(join(this.#path, 'journal'));
    await journalSync.sync();
    journalSync.close();
    return journal;
  }

  /** Runs `work` in a tick in which the journal has space. Errors: NoSpace, DiskFailed, and those of `work`. */
  async #withJournalSpace<T>(bytes: number, work: (journal: Journal) => T): Promise<T> {
    const journal = await this.#journal.get();
    for (;;) {
      const waiting = journal.waitForSpace(bytes);
      if (!waiting) return work(journal);
      this.#checkpointer.throwIfFailed();
      await waiting;
    }
  }

  /** Checkpoints everything to the chunk files. Two rotations leave no relevant record in either segment, so the next start replays nothing. */
  async #checkpointAll(journal: Journal): Promise<void> {
    for (let i = 0; i < 2; i++) await journal.rotate();
    await this.#checkpointer.done;
  }

  #beginCheckpoint(): void {
    this.#checkpointer.begin(
      [...this.#chunks.all()].filter((file) => !file.isClean),
      this.#chunks,
    );
  }

  async #assertFreeSpace(): Promise<void> {
    this.#checkpointer.throwIfFailed();
    await this.#space.assert();
  }

  async #use<T>(chunk: string, work: (file: RandomChunk) => Promise<T>): Promise<T> {
    // Until the journal has been replayed, the content of chunks is unknown.
    await this.#journal.get();
    return this.#chunks.use(chunk, work);
  }
}

function awaitCopy(chunk: string, copy: Promise<void>, waitMs: number): Promise<void> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(new ChunkError('Copying', `chunk ${chunk} is being copied before its first change`)), waitMs);
    copy.then(resolve, reject).finally(() => clearTimeout(timer));
  });
}

type NewRecord = Pick<JournalRecord, 'kind'> & Partial<JournalRecord>;
type BlockRange = { count: number; head?: number | undefined; tail?: number | undefined };
const ZERO_BLOCK = new Uint8Array(RANDOM_BLOCK_BYTES);
