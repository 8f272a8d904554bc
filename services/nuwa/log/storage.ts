import { join } from 'node:path';
import { assertInvariant } from '../../base/assert.ts';
import { type Clock, systemClock } from '../../base/clock.ts';
import { messageOf } from '../../base/errors.ts';
import type { Logger } from '../../base/log.ts';
import type { DiskWrite, GroupConfig, HardState, RaftStored, SnapshotMetadata } from '../core/raft/types.ts';
import { newState } from '../core/tree/state.ts';
import { Birth, type BirthRecord, openBirth, saveBirth } from './birth.ts';
import { LogDamage } from './damage.ts';
import { type StorageEnvironment, systemEnvironment } from './environment.ts';
import type { FileSystem, OpenFile } from './file-system.ts';
import {
  assertFreeSpace,
  downloadToFile,
  listFiles,
  makeDir,
  missingSegment,
  type SnapshotName,
  segmentFile,
  snapshotFile,
  syncDir,
  writeAll,
} from './files.ts';
import { frameOf } from './frame.ts';
import { KeptSnapshots } from './kept-snapshots.ts';
import { writeNewSegment } from './new-segment.ts';
import type { LoadedSnapshot, Storage, StorageOptions } from './port.ts';
import { LastSegmentMarker } from './reached.ts';
import { LogReader } from './read-log.ts';
import { encodeWrites, splitIntoFrames } from './record.ts';
import { loadSnapshot, readSnapshotMetadata, writeSnapshot } from './snapshot-file.ts';
import { reportingSyncFailures } from './sync-failures.ts';

/** Log size that triggers a snapshot. Replaying 32 MiB takes well under a second, and a small tree's snapshot costs little next to so much log. */
const LOG_BYTES_MAX = 32 * 1024 * 1024;
/** A segment is closed at this size even without a snapshot, because a starting server reads whole segments into memory. */
const SEGMENT_BYTES_MAX = 2 * LOG_BYTES_MAX;
/**
 * The open segment is preallocated with this many zeros, in steps of a quarter, so only few writes pay for it. A sync is faster when the file size
 * does not change, because the file system's journal needs no update: 0.28 ms instead of 0.43 ms with three servers on one disk.
 */
const PREALLOCATED_BYTES = 2 * 1024 * 1024;

interface Segment {
  number: number;
  /** The highest index of its entries. */
  maxIndex: number;
  bytes: number;
}

/**
 * Opens the files of a Nuwa server, or creates new ones: its log segments, its snapshot (whose last entry is `mark`), the `birth` record that
 * identifies them, and `reached`, the highest segment number so far. Throws LogDamage if they are damaged.
 */
export async function openStorage(
  options: StorageOptions,
  log: Logger,
  clock: Clock = systemClock,
  environment: StorageEnvironment = systemEnvironment,
): Promise<Storage> {
  const {
    dir,
    initialConfig,
    logBytesMax = LOG_BYTES_MAX,
    segmentBytesMax = SEGMENT_BYTES_MAX,
    preallocatedBytes = PREALLOCATED_BYTES,
  } = options;
  const { files } = environment;
  await makeDir(dir, files);
  const unlock = await environment.lock(dir);
  try {
    const { segments, snapshots, reached, temporary, restoring } = await listFiles(dir, files);
    if (restoring && !options.restoring)
      throw new Error(`${dir}: a restore into this directory was interrupted, so its files are incomplete. Restore it again.`);
    for (const name of temporary) if (!name.startsWith('lock')) await files.remove(join(dir, name));
    const birth = await openBirth({ dir, segments, snapshots, reached }, files);
    // A new directory starts with a snapshot of the empty tree and the initial configuration. So later changes of the options have no effect.
    if (snapshots.length === 0) {
      if (segments.length > 0) throw new LogDamage(join(dir, segmentFile(segments[0]!)), 'the snapshot before it is missing');
      const first = { index: 0, segment: 1 };
      const emptySnapshot = { mark: { index: 0, term: 0, config: initialConfig }, state: newState(), events: [] };
      await writeSnapshot(dir, snapshotFile(first), emptySnapshot, files);
      snapshots.push(first);
    }
    const newest = snapshots.at(-1)!;
    const loaded = await loadSnapshot(join(dir, snapshotFile(newest)), files);
    if (loaded.mark.index !== newest.index) throw new LogDamage(join(dir, snapshotFile(newest)), 'its contents do not match its name');
    const storage = new StorageFiles({
      dir,
      log,
      clock,
      host: environment,
      logBytesMax,
      segmentBytesMax,
      preallocatedBytes,
      unlock,
      birth,
      loaded,
      newest,
    });
    const inUse = segments.filter((each) => each >= newest.segment);
    await storage.openLog(inUse, reached);
    // Remove files that are left after a crash between two snapshots.
    for (const old of segments) if (old < newest.segment) await files.remove(join(dir, segmentFile(old)));
    for (const old of snapshots.slice(0, -1)) await files.remove(join(dir, snapshotFile(old)));
    await syncDir(dir, files);
    return storage;
  } catch (error) {
    await unlock();
    throw error;
  }
}

interface StorageInit {
  dir: string;
  log: Logger;
  clock: Clock;
  host: StorageEnvironment;
  logBytesMax: number;
  segmentBytesMax: number;
  preallocatedBytes: number;
  unlock: () => Promise<void>;
  birth: BirthRecord;
  loaded: LoadedSnapshot;
  newest: SnapshotName;
}

class StorageFiles implements Storage {
  readonly birth: Birth;
  readonly #dir: string;
  readonly #log: Logger;
  readonly #writeSnapshotFile: StorageEnvironment['makeSnapshot'];
  readonly #files: FileSystem;
  readonly #logBytesMax: number;
  readonly #segmentBytesMax: number;
  readonly #preallocatedBytes: number;
  readonly #aheadStep: Uint8Array;
  readonly #unlock: () => Promise<void>;
  #loaded: LoadedSnapshot | undefined;
  /** The contents of the log at the start; released after the first write, because Raft has them in memory by then. */
  #stored: RaftStored | undefined;
  #newest: SnapshotName & { term: number; bytes: number };
  readonly #kept: KeptSnapshots;
  /** Ascending; the last one is open. */
  #segments: Segment[] = [];
  #reached!: LastSegmentMarker;
  #file!: OpenFile;
  #salt!: Uint8Array;
  /** Up to where the open segment is preallocated; infinite if the disk has no space for that. */
  #zerosUpTo = 0;
  /** Size at which the open segment is closed. */
  #sealAtBytes: number;
  #hardState: HardState = { term: 0, vote: undefined };
  #failure: Error | undefined;
  /** The tail of the queue that runs writes, segment rotations and snapshot installations one at a time. */
  #queue: Promise<unknown> = Promise.resolve();
  readonly #closing = new AbortController();
  #pendingSnapshot: Promise<unknown> = Promise.resolve();

  constructor({
    dir,
    log,
    clock,
    host: environment,
    logBytesMax,
    segmentBytesMax,
    preallocatedBytes,
    unlock,
    birth,
    loaded,
    newest,
  }: StorageInit) {
    this.#dir = dir;
    this.#log = log;
    this.#writeSnapshotFile = environment.makeSnapshot;
    this.#files = reportingSyncFailures(environment.files, (error) => this.#fail(error));
    this.birth = new Birth(birth, (record) => this.#enqueue(() => saveBirth(dir, record, this.#files)));
    this.#logBytesMax = logBytesMax;
    this.#segmentBytesMax = segmentBytesMax;
    this.#sealAtBytes = segmentBytesMax;
    this.#preallocatedBytes = preallocatedBytes;
    this.#aheadStep = new Uint8Array(preallocatedBytes / 4);
    this.#unlock = unlock;
    this.#loaded = loaded;
    this.#newest = { ...newest, term: loaded.mark.term, bytes: 0 };
    this.#kept = new KeptSnapshots({ dir, files: environment.files, clock, log, closing: this.#closing.signal });
  }

  /** Reads the segments and opens the last one for writing. An incomplete frame from a crash is removed, because it was never acknowledged. */
  async openLog(numbers: readonly number[], reached: number): Promise<void> {
    this.#reached = new LastSegmentMarker(this.#dir, reached, this.#files);
    const { mark } = this.#loaded!;
    const reader = new LogReader(mark.index, this.#files);
    const missing = missingSegment(this.#newest, numbers, reached);
    if (missing) throw new LogDamage(join(this.#dir, segmentFile(missing.segment)), `it is missing, although ${missing.why}`);
    this.#newest.bytes = await this.#files.bytesOf(join(this.#dir, snapshotFile(this.#newest)));
    let last: { salt: Uint8Array; endOffset: number } | undefined;
    for (const number of numbers) {
      const path = join(this.#dir, segmentFile(number));
      const read = await reader.read(this.#dir, number, { last: number === numbers.at(-1) });
      if (read.torn) {
        const bytes = read.fileBytes - read.endOffset;
        this.#log.warn({ file: path, offset: read.endOffset, bytes, lastIndex: reader.lastIndex }, 'nuwa.log.torn-tail-cut');
      }
      this.#segments.push({ number, maxIndex: read.maxIndex, bytes: read.endOffset });
      last = read;
    }
    this.#hardState = reader.hardState;
    this.#stored = { hardState: reader.hardState, snapshot: mark, entries: reader.entries };
    if (!last) {
      await this.#beginSegment(this.#newest.segment);
      return;
    }
    this.#salt = last.salt;
    this.#file = await this.#files.open(join(this.#dir, segmentFile(this.#openSegment.number)), 'r+');
    await this.#file.truncate(last.endOffset);
    // After a crash of the process alone, the data just read may not be synced. This server will now confirm it, so it must be on disk.
    await this.#file.sync();
    this.#zerosUpTo = last.endOffset;
    await this.#reached.note(this.#openSegment.number);
  }

  get stored(): RaftStored {
    assertInvariant(this.#stored, 'what was stored is asked for before anything is written');
    return this.#stored;
  }

  takeLoaded(): LoadedSnapshot {
    const loaded = this.#loaded;
    assertInvariant(loaded, 'what was loaded is given away once');
    this.#loaded = undefined;
    return loaded;
  }

  get logBytes(): number {
    return this.#segments.reduce((sum, { bytes }) => sum + bytes, 0);
  }

  get wantsSnapshot(): boolean {
    return this.#failure === undefined && this.logBytes > Math.max(this.#logBytesMax, this.#newest.bytes);
  }

  async write(writes: readonly DiskWrite[]): Promise<void> {
    await this.#enqueue(async () => {
      this.#stored = undefined;
      await this.#append(writes);
      for (const { hardState, entries } of writes) {
        if (hardState) this.#hardState = hardState;
        if (entries.length > 0) this.#openSegment.maxIndex = Math.max(this.#openSegment.maxIndex, entries.at(-1)!.index);
      }
    });
    if (this.#openSegment.bytes >= this.#sealAtBytes) this.#seal();
  }

  /** Closes the segment between two writes. The caller need not wait for that. */
  #seal(): void {
    this.#sealAtBytes = this.#openSegment.bytes + this.#segmentBytesMax / 8; // after a failure, do not try again at every write
    this.#enqueue(() => this.#rotate()).catch((error: unknown) => this.#log.warn({ err: error }, 'nuwa.log.not-sealed'));
  }

  makeSnapshot(index: number): Promise<SnapshotMetadata> {
    const making = this.#makeSnapshot(index);
    this.#pendingSnapshot = making.catch(() => {});
    return making;
  }

  newestSnapshot(): { index: number; term: number; bytes: number } {
    const { index, term, bytes } = this.#newest;
    return index === 0 ? { index, term, bytes: 0 } : { index, term, bytes };
  }

  async readSnapshot(index: number, offset: number, bytes: number): Promise<Buffer | undefined> {
    const name = this.#newest.index === index ? this.#newest : this.#kept.find(index);
    if (!name) return undefined;
    this.#kept.noteRead(index);
    const file = await this.#files.open(join(this.#dir, snapshotFile(name)), 'r').catch(() => undefined);
    if (!file) return undefined;
    try {
      const buffer = Buffer.allocUnsafe(bytes);
      const { bytesRead } = await file.read(buffer, 0, bytes, offset);
      return buffer.subarray(0, bytesRead);
    } finally {
      await file.close();
    }
  }

  /**
   * Installs a snapshot from another server, in a crash-safe order: write and check the file under a temporary name, then create the next segment.
   * Finally, one rename makes the snapshot current, and the old log obsolete, because the file's name says which segment follows.
   */
  async installSnapshot(
    index: number,
    bytes: number,
    read: (offset: number, bytes: number) => Promise<Uint8Array>,
    config?: GroupConfig,
  ): Promise<LoadedSnapshot> {
    const temporaryName = `fetched-${index}.tmp`;
    try {
      await assertFreeSpace(this.#dir, bytes + this.#logBytesMax, this.#files);
      await downloadToFile(join(this.#dir, temporaryName), bytes, read, this.#files);
      const loaded = await loadSnapshot(join(this.#dir, temporaryName), this.#files);
      if (loaded.mark.index !== index)
        throw new LogDamage(join(this.#dir, temporaryName), `it has index ${loaded.mark.index}, not ${index}`);
      if (config) await writeSnapshot(this.#dir, temporaryName, { ...loaded, mark: { ...loaded.mark, config } }, this.#files);
      const storedBytes = config ? await this.#files.bytesOf(join(this.#dir, temporaryName)) : bytes;
      await this.#enqueue(async () => {
        await this.#rotate();
        const name = { index, segment: this.#openSegment.number };
        await this.#makeCurrent(name, loaded.mark.term, storedBytes, temporaryName);
        this.#openSegment.maxIndex = 0;
      });
      return loaded;
    } catch (error) {
      await this.#files.remove(join(this.#dir, temporaryName)).catch(() => {});
      throw error;
    }
  }

  async close(): Promise<void> {
    this.#closing.abort();
    await this.#pendingSnapshot;
    await this.#queue;
    await this.#file.close();
    await this.#unlock();
  }

  get #openSegment(): Segment {
    return this.#segments.at(-1)!;
  }

  #enqueue<T>(work: () => Promise<T>): Promise<T> {
    const result = this.#queue.then(() => {
      if (this.#failure) throw this.#failure;
      return work();
    });
    this.#queue = result.catch(() => {});
    return result;
  }

  /** Appends the writes in frames of limited size. Each frame is synced before the next, so a crash can damage only the last one. */
  async #append(writes: readonly DiskWrite[]): Promise<void> {
    try {
      for (const portion of splitIntoFrames(writes)) {
        const frame = frameOf(encodeWrites(portion), this.#salt);
        await this.#preallocate(this.#openSegment.bytes + frame.length);
        this.#openSegment.bytes = await writeAll(this.#file, frame, this.#openSegment.bytes);
        await this.#file.datasync();
      }
    } catch (error) {
      throw this.#fail(error);
    }
  }

  /** Stops all further writing. @returns the error to throw */
  #fail(error: unknown): Error {
    this.#failure ??= new Error(`the log could not be written: ${messageOf(error)}`, { cause: error });
    return this.#failure;
  }

  async #preallocate(end: number): Promise<void> {
    if (this.#zerosUpTo - end >= this.#preallocatedBytes) return;
    const from = Math.max(this.#zerosUpTo, end);
    try {
      this.#zerosUpTo = await writeAll(this.#file, this.#aheadStep, from);
    } catch {
      this.#zerosUpTo = Number.POSITIVE_INFINITY; // continue without preallocation
      await this.#file.truncate(from).catch(() => {});
    }
  }

  async #makeSnapshot(index: number): Promise<SnapshotMetadata> {
    const { index: newestIndex } = this.newestSnapshot();
    if (index <= newestIndex) return readSnapshotMetadata(join(this.#dir, snapshotFile(this.#newest)), this.#files);
    // Space for the old and the new tree, and for the log that grows meanwhile.
    await assertFreeSpace(this.#dir, 2 * this.#newest.bytes + 2 * this.logBytes, this.#files);
    // The snapshotter only reads closed segments.
    await this.#enqueue(() => this.#rotate());
    const next = this.#segments.find(({ maxIndex }) => maxIndex > index) ?? this.#openSegment;
    const name = { index, segment: next.number };
    const from = { snapshot: this.#newest, segments: this.#segments.slice(0, -1).map(({ number }) => number) };
    const to = `made-${index}.tmp`;
    const mark = await this.#writeSnapshotFile({ dir: this.#dir, index, from, to, log: this.#log, signal: this.#closing.signal });
    try {
      await this.#enqueue(async () => this.#makeCurrent(name, mark.term, await this.#files.bytesOf(join(this.#dir, to)), to));
    } catch (error) {
      await this.#files.remove(join(this.#dir, to)).catch(() => {});
      throw error;
    }
    return mark;
  }

  /** Makes a complete snapshot the current one, and deletes what it replaces. The rename is the point of no return. */
  async #makeCurrent(name: SnapshotName, term: number, bytes: number, temporaryName: string): Promise<void> {
    // A snapshot from another server may have been installed meanwhile, and replaced the log that follows this snapshot.
    if (name.index <= this.#newest.index || name.segment < this.#newest.segment)
      throw new Error(`a snapshot of ${name.index} is older than the current one of ${this.#newest.index}`);
    const replaced = this.#newest;
    await this.#files.rename(join(this.#dir, temporaryName), join(this.#dir, snapshotFile(name)));
    await syncDir(this.#dir, this.#files);
    this.#newest = { ...name, term, bytes };
    const obsoleteFiles = this.#segments.filter(({ number }) => number < name.segment).map(({ number }) => segmentFile(number));
    this.#segments = this.#segments.filter(({ number }) => number >= name.segment);
    // If a file cannot be removed now, that is done at the next start.
    for (const file of obsoleteFiles)
      await this.#files
        .remove(join(this.#dir, file))
        .catch((error: unknown) => this.#log.warn({ err: error, file }, 'nuwa.log.not-removed'));
    await this.#kept.replaced(replaced);
  }

  /** Closes the open segment and starts a new one. If that fails, the old one stays open. */
  async #rotate(): Promise<void> {
    const old = this.#file;
    await this.#beginSegment(this.#openSegment.number + 1);
    this.#sealAtBytes = this.#segmentBytesMax;
    await old.close();
  }

  async #beginSegment(number: number): Promise<void> {
    const path = join(this.#dir, segmentFile(number));
    const { file, salt, bytes } = await writeNewSegment(this.#files, `${path}.tmp`, this.#hardState);
    try {
      await this.#files.rename(`${path}.tmp`, path);
      await syncDir(this.#dir, this.#files);
      await this.#reached.note(number);
    } catch (error) {
      // It is unknown whether the new segment exists on disk. If it does, its hard state would become outdated, so stop writing.
      await file.close();
      throw this.#fail(error);
    }
    this.#file = file;
    this.#zerosUpTo = bytes;
    this.#salt = salt;
    this.#segments.push({ number, maxIndex: 0, bytes });
  }
}
