import { constants } from 'node:fs';
import { ChunkError } from '../../chunk-contract.ts';
import {
  blockChecksum,
  blocksIn,
  encodeChecksums,
  encodeRegion,
  FIRST_STAMP,
  FIRST_VERSION,
  RANDOM_BLOCK_BYTES,
  type RandomState,
  randomDataOffset,
  regionOffset,
} from '../../core/random-format.ts';
import { crc } from '../../crc.ts';
import { closeFile, fdatasync, fileBytesAt, openFile, pread, pwrite } from '../disk.ts';
import type { Commit } from './journal.ts';
import { readChunkFile } from './read-chunk-file.ts';
import type { SharedFiles, StoredChunk } from './shared-files.ts';

/** A block in memory that is not in the chunk file yet. Without `bytes` it is all zeros. `sum` is its checksum. */
export interface BufferedBlock {
  bytes: Uint8Array | undefined;
  sum: number;
  /** The commit of the journal record that contains the block. */
  commit: Commit | undefined;
}

const ZERO_BLOCK = new Uint8Array(RANDOM_BLOCK_BYTES);
/** Maximum number of blocks in one write to the chunk's file. */
const RUN_BLOCKS_MAX = 256;
/** Maximum number of attempts of a read that races with checkpoints. */
const READ_ATTEMPTS = 3;

/** What a request expects of a replica: its version (raised by masters) and a minimum stamp (the writer's write sequence number). */
export interface Expected {
  version: number;
  stampMin?: number | undefined;
}

interface Checkpoint {
  blocks: Map<number, BufferedBlock>;
  state: RandomState;
}

/**
 * One chunk of a random-access file. Writes go to a journal and to memory, and a checkpoint later copies them to the file. A block is read from:
 * 1. `#fresh`: in memory, written in the journal's current generation.
 * 2. `#checkpoint`: in memory, written in the previous generation, and being copied to the chunk's file.
 * 3. The file, with its checksum in `#table`. A checksum of 0 means all zeros, and the block is not read.
 *
 * A change and its journal record are made in the same tick (random-store.ts), so no partial change is ever visible. Clones are copy-on-write: they
 * share one file, and meanwhile only a chunk's version, stamp and end can change. Call `unshare` before a block is changed.
 */
export class RandomChunk {
  readonly id: string;
  readonly capacityBytes: number;
  version: number;
  stamp: number;
  end: number;
  deleted = false;
  /** Number of running operations. The chunk can be closed only at 0. */
  users = 0;
  #sequence: number;
  #table: Uint32Array;
  #fresh = new Map<number, BufferedBlock>();
  #checkpoint: Checkpoint | undefined;
  /** The state in memory differs from the one in the file. */
  #changed = false;
  /** Number of completed checkpoints and other changes of the file. */
  #fileChangeCount = 0;
  readonly #files: SharedFiles;
  #fd: number | undefined;
  /** Set before sharing starts, and cleared after it has ended. So after a failure it may be set for an ordinary file. */
  #isShared = false;
  /** Changes of the file run one at a time: the tail of their queue, and the number that have not finished. */
  #lastChange: Promise<unknown> = Promise.resolve();
  #changes = 0;
  readonly #reads = new Set<Promise<unknown>>();

  private constructor(files: SharedFiles, state: RandomState, table: Uint32Array, fd?: number) {
    this.#files = files;
    this.id = state.chunk;
    this.capacityBytes = state.capacityBytes;
    this.version = state.version;
    this.stamp = state.stamp;
    this.end = state.end;
    this.#sequence = state.sequence;
    this.#table = table;
    this.#fd = fd;
  }

  /** Creates a chunk that exists only in the journal so far. */
  static make(files: SharedFiles, chunk: string, capacityBytes: number, version: number): RandomChunk {
    const state = { chunk, capacityBytes, version, stamp: version < FIRST_VERSION ? 0 : FIRST_STAMP, end: 0, sequence: 0 };
    const made = new RandomChunk(files, state, new Uint32Array(blocksIn(capacityBytes)));
    made.#changed = true;
    return made;
  }

  /** Opens an existing chunk file. For the parameter `base` and the errors, see `readChunkFile`. */
  static async open(files: SharedFiles, chunk: string, base?: number): Promise<RandomChunk> {
    const { state, table, fd, isShared } = await readChunkFile(
      { path: files.chunkPath(chunk), linkPath: files.linkPath(chunk) },
      chunk,
      base,
    );
    const opened = new RandomChunk(files, state, table, fd);
    opened.#isShared = isShared;
    return opened;
  }

  /**
   * Opens the file by name and reads its header, as after a restart. An open descriptor still works when the file is deleted or its header is
   * damaged on disk.
   * Errors: NoChunk, BadChecksum, DiskFailed.
   */
  recheckFile(): Promise<void> {
    return this.#checkIfStable(async () => (await RandomChunk.open(this.#files, this.id)).close());
  }

  /** Checks that the file exists by name and is long enough for all blocks in its table. Errors: NoChunk, StaleVersion, BadRange, DiskFailed. */
  async inspect({ version = this.version, stampMin }: Partial<Expected>): Promise<void> {
    this.assertCurrent({ version, stampMin });
    await this.#checkIfStable(async () => {
      const blocks = this.#table.findLastIndex((sum) => sum !== 0) + 1;
      const expected = randomDataOffset(this.capacityBytes) + blocks * RANDOM_BLOCK_BYTES;
      const bytes = await fileBytesAt(await this.#files.dataPath(this.id));
      if (bytes < expected) throw badRange(this, `its file has ${bytes} bytes of ${expected}`);
    });
  }

  /** Runs a check of the file, unless the file doesn't exist yet or is being changed: the journal then has the missing data. */
  async #checkIfStable(check: () => Promise<void>): Promise<void> {
    const fileChangeCount = this.#fileChangeCount;
    const isChanging = (): boolean =>
      this.#fd === undefined ||
      this.#checkpoint !== undefined ||
      this.#changes > 0 ||
      this.#fileChangeCount !== fileChangeCount ||
      this.deleted;
    if (isChanging()) return;
    try {
      await check();
    } catch (error) {
      if (!isChanging()) throw error;
    }
  }

  /** Sequence number of the checkpoint that precedes the current changes. */
  get base(): number {
    return this.#checkpoint?.state.sequence ?? this.#sequence;
  }

  get fileChangeCount(): number {
    return this.#fileChangeCount;
  }

  get isShared(): boolean {
    return this.#isShared;
  }

  /** Whether all changes are in the chunk's file. */
  get isClean(): boolean {
    return this.#fresh.size === 0 && !this.#checkpoint && !this.#changed;
  }

  /** Errors: StaleVersion, NoChunk. */
  assertCurrent({ version, stampMin }: Expected): void {
    if (this.deleted) throw new ChunkError('NoChunk', `chunk ${this.id} was deleted`);
    if (version !== this.version)
      throw new ChunkError('StaleVersion', `chunk ${this.id} has version ${this.version} here, not ${version}`, {
        details: { version: this.version },
      });
    this.assertComplete(stampMin);
  }

  /** Checks that this replica has all confirmed writes. A replica without a stamp passes; only its version can be checked. Errors: StaleVersion. */
  assertComplete(stampMin = 0): void {
    if (this.stamp > 0 && this.stamp < stampMin)
      throw new ChunkError('StaleVersion', `chunk ${this.id} lacks confirmed writes here: it has stamp ${this.stamp}, not ${stampMin}`, {
        details: { version: this.version },
      });
  }

  /** Returns a block that is in memory or all zeros; undefined if it must be read from the file. */
  buffered(block: number): BufferedBlock | undefined {
    return this.#fresh.get(block) ?? this.#checkpoint?.blocks.get(block) ?? (this.#table[block] === 0 ? HOLE : undefined);
  }

  buffer(block: number, buffered: BufferedBlock): void {
    this.#fresh.set(block, buffered);
    this.#changed = true;
  }

  /** Updates the version, stamp or end in memory. */
  change(state: { version?: number; stamp?: number | undefined; end?: number }): void {
    this.stamp = state.stamp ?? this.stamp;
    this.version = state.version ?? this.version;
    this.end = state.end ?? this.end;
    this.#changed = true;
  }

  /** Sets this block and all later ones to zeros. */
  zeroFrom(block: number): void {
    for (let at = block; at < this.#table.length; at++) if (this.buffered(at) !== HOLE) this.#fresh.set(at, HOLE);
    this.#changed = true;
  }

  /** The checksums of all blocks, including those in memory. */
  sums(): Uint32Array {
    const sums = this.#table.slice();
    for (const buffered of [this.#checkpoint?.blocks, this.#fresh]) for (const [block, { sum }] of buffered ?? []) sums[block] = sum;
    return sums;
  }

  /** Replicas with the same digest have the same bytes. */
  digest(): number {
    return (crc(encodeChecksums(this.sums())) ^ this.end) >>> 0;
  }

  /** Returns the current content of a block, including uncommitted changes, for a read-modify-write. */
  async block(block: number): Promise<Uint8Array> {
    const buffered = this.buffered(block);
    if (buffered) return buffered.bytes ?? ZERO_BLOCK;
    return this.#readFile(block, 1);
  }

  /** Reads bytes [offset, offset + length) and verifies each block. Errors: BadChecksum, DiskFailed, NoChunk. */
  async read(offset: number, length: number): Promise<Buffer> {
    for (let attempt = 1; ; attempt++) {
      const fileChangeCount = this.#fileChangeCount;
      try {
        return await this.#read(offset, length);
      } catch (error) {
        // If the file changed during the read, its checksums did too, so try again.
        if (fileChangeCount === this.#fileChangeCount || attempt === READ_ATTEMPTS) throw error;
      }
    }
  }

  async #read(offset: number, length: number): Promise<Buffer> {
    const first = Math.floor(offset / RANDOM_BLOCK_BYTES);
    const last = Math.ceil((offset + length) / RANDOM_BLOCK_BYTES);
    const found: (BufferedBlock | undefined)[] = [];
    for (let block = first; block < last; block++) {
      const buffered = this.buffered(block);
      if (buffered?.commit && !buffered.commit.done) await buffered.commit.promise;
      found.push(buffered);
    }
    const bytes = Buffer.alloc((last - first) * RANDOM_BLOCK_BYTES);
    const from = found.indexOf(undefined);
    if (from >= 0)
      bytes.set(await this.#readFile(first + from, found.lastIndexOf(undefined) - from + 1, found.slice(from)), from * RANDOM_BLOCK_BYTES);
    found.forEach((buffered, i) => {
      if (buffered) bytes.set(buffered.bytes ?? ZERO_BLOCK, i * RANDOM_BLOCK_BYTES);
    });
    return bytes.subarray(offset - first * RANDOM_BLOCK_BYTES, offset - first * RANDOM_BLOCK_BYTES + length);
  }

  /** Reads and verifies blocks from the file. Those `found` in memory may be outdated in the file, so they are not verified. */
  async #readFile(first: number, count: number, found: readonly (BufferedBlock | undefined)[] = []): Promise<Buffer> {
    const bytes = Buffer.alloc(count * RANDOM_BLOCK_BYTES);
    const sums = this.#table.slice(first, first + count);
    if (this.#fd === undefined) throw new ChunkError('NoChunk', `chunk ${this.id} is not open`);
    const reading = pread(this.#fd, bytes, randomDataOffset(this.capacityBytes) + first * RANDOM_BLOCK_BYTES);
    this.#reads.add(reading);
    await reading.finally(() => this.#reads.delete(reading));
    for (let i = 0; i < count; i++) {
      if (found[i] || blockChecksum(bytes.subarray(i * RANDOM_BLOCK_BYTES, (i + 1) * RANDOM_BLOCK_BYTES), crc) === sums[i]) continue;
      const offset = (first + i) * RANDOM_BLOCK_BYTES;
      throw new ChunkError('BadChecksum', `chunk ${this.id} is damaged on disk at ${offset}`, { details: { offset } });
    }
    return bytes;
  }

  /** Freezes everything in memory as the next checkpoint; `flushCheckpoint` writes it. */
  beginCheckpoint(): void {
    if (this.isClean || this.#checkpoint) return;
    this.#checkpoint = { blocks: this.#fresh, state: this.#stateAt(this.#sequence + 1) };
    this.#fresh = new Map();
    this.#changed = false;
  }

  /** Writes the frozen checkpoint to the chunk's file. Can be retried after a failure. `syncDirectory` is called if the file is new. */
  flushCheckpoint(syncDirectory: () => Promise<void>): Promise<void> {
    return this.#changeFile(async () => {
      const checkpoint = this.#checkpoint;
      if (!checkpoint || this.deleted) return;
      // A replayed journal can have blocks from before the chunk was shared.
      if (checkpoint.blocks.size > 0) await this.#unshare();
      if (this.#isShared) await this.#files.writeStub({ ...this.#stored(), state: checkpoint.state });
      else await this.#writeCheckpoint(checkpoint, syncDirectory);
      this.#sequence = checkpoint.state.sequence;
      this.#checkpoint = undefined;
      this.#fileChangeCount++;
    });
  }

  /** Creates another chunk with the same bytes. Errors: StaleVersion (some blocks are not in the file yet), NoChunk, BadChecksum, DiskFailed. */
  cloneAs(chunk: string): Promise<void> {
    return this.#changeFile(async () => {
      // Read the header again, so that a file that was lost or damaged while it was open is not cloned.
      (await RandomChunk.open(this.#files, this.id)).close();
      if (this.#fresh.size > 0 || this.#checkpoint?.blocks.size)
        throw new ChunkError('StaleVersion', `chunk ${this.id} was written while it was being cloned`, {
          details: { version: this.version },
        });
      this.#isShared = true;
      await this.#files.clone(this.#stored(), { chunk, version: FIRST_VERSION });
      this.#fileChangeCount++;
    });
  }

  /** Copy-on-write: gives a shared chunk a file of its own. Errors: NoSpace, NoChunk, DiskFailed. */
  unshare(): Promise<void> {
    return this.#changeFile(() => this.#unshare());
  }

  async #unshare(): Promise<void> {
    if (!this.#isShared) return;
    await this.#files.unshare(this.#stored());
    const shared = this.#fd;
    this.#fd = await openFile(this.#files.chunkPath(this.id), constants.O_RDWR);
    this.#isShared = false;
    this.#fileChangeCount++;
    await Promise.allSettled(this.#reads);
    if (shared !== undefined) closeFile(shared);
  }

  #stored(): StoredChunk {
    return { state: this.#stateAt(this.#sequence), table: this.#table, isDeleted: () => this.deleted };
  }

  #stateAt(sequence: number): RandomState {
    const { id: chunk, capacityBytes, version, stamp, end } = this;
    return { chunk, capacityBytes, version, stamp, end, sequence };
  }

  #changeFile(change: () => Promise<void>): Promise<void> {
    this.#changes++;
    const done = this.#lastChange.then(change).finally(() => this.#changes--);
    this.#lastChange = done.catch(() => {});
    return done;
  }

  async #writeCheckpoint({ blocks, state }: Checkpoint, syncDirectory: () => Promise<void>): Promise<void> {
    const isNew = this.#fd === undefined;
    this.#fd ??= await openFile(this.#files.chunkPath(this.id), constants.O_RDWR | constants.O_CREAT);
    const table = this.#table.slice();
    for (const [block, { sum }] of blocks) table[block] = sum;
    for (const { block, pieces } of runsOf(blocks)) {
      await pwrite(this.#fd, pieces, randomDataOffset(this.capacityBytes) + block * RANDOM_BLOCK_BYTES);
    }
    await pwrite(this.#fd, [encodeRegion(state, table, crc)], regionOffset(this.capacityBytes, state.sequence));
    await fdatasync(this.#fd);
    if (isNew || state.sequence === 1) await syncDirectory();
    this.#table = table;
  }

  close(): void {
    if (this.#fd !== undefined) closeFile(this.#fd);
    this.#fd = undefined;
  }
}

const HOLE: BufferedBlock = { bytes: undefined, sum: 0, commit: undefined };

/** Groups adjacent blocks, so that each group is one write. */
function runsOf(blocks: Map<number, BufferedBlock>): { block: number; pieces: Uint8Array[] }[] {
  const runs: { block: number; pieces: Uint8Array[] }[] = [];
  const written = [...blocks].filter(([, { bytes }]) => bytes).sort(([a], [b]) => a - b);
  for (const [block, { bytes }] of written) {
    const last = runs.at(-1);
    if (last && last.block + last.pieces.length === block && last.pieces.length < RUN_BLOCKS_MAX) last.pieces.push(bytes!);
    else runs.push({ block, pieces: [bytes!] });
  }
  return runs;
}

export function badRange(file: RandomChunk, what: string): ChunkError {
  return new ChunkError('BadRange', `chunk ${file.id}: ${what}`, { details: { length: file.capacityBytes } });
}
