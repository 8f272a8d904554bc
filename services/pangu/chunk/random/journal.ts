import { constants } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { assertInvariant } from '../../../base/assert.ts';
import { ChunkError } from '../../chunk-contract.ts';
import { blockChecksum } from '../../core/random-format.ts';
import {
  decodeSegmentHeader,
  encodeRecordHead,
  encodeSegmentHeader,
  type JournalRecord,
  RECORDS_OFFSET,
  readSegment,
  recordBytes,
  SEGMENT_BYTES_DEFAULT,
} from '../../core/random-journal.ts';
import { crc } from '../../crc.ts';
import { closeFile, fdatasync, openFile, pread, pwrite } from '../disk.ts';

/** A segment is preallocated in steps of this size. Once it has its full length, a sync need not update the file size. */
const GROW_BYTES = 1024 * 1024;

/** A record that is being written. Its blocks may be read once it is `done`: written, and synced if the writer requested it. */
export interface Commit {
  readonly promise: Promise<void>;
  done: boolean;
}

interface PendingRecord extends Commit {
  record: JournalRecord;
  position: number;
  durable: boolean;
  resolve: () => void;
  reject: (error: unknown) => void;
}

export interface JournalOptions {
  /** @default SEGMENT_BYTES_DEFAULT */
  segmentBytes?: number;
  /** Called on rotation, when the current generation is complete and no record is being added: its blocks can now be copied to their chunk files. */
  onRotate: () => void;
  /** Resolves when all blocks of the generation that the last `onRotate` ended are on disk in their chunk files. */
  checkpointed: () => Promise<void>;
}

/**
 * The write-ahead journal for one server's chunks of random-access files, with group commit: records that arrive during a sync share the next sync
 * (format: core/random-journal.ts). It alternates between two segment files; each use of a segment is a generation. A writer must add its record in
 * the same tick in which `waitForSpace` allows it, so that the record and the writer's change in memory belong to the same generation.
 */
export class Journal {
  readonly #path: string;
  readonly #options: Required<Pick<JournalOptions, 'segmentBytes'>> & JournalOptions;
  #generation = 0;
  #previousBytes = RECORDS_OFFSET;
  readonly #fds: (number | undefined)[] = [undefined, undefined];
  readonly #allocatedBytes = [0, 0];
  /** The offset of the next record in the current segment, and the ends of what is written and synced. */
  #position = RECORDS_OFFSET;
  #writtenBytes = RECORDS_OFFSET;
  #syncedBytes = RECORDS_OFFSET;
  #queue: PendingRecord[] = [];
  #running: Promise<void> | undefined;
  #rotating: Promise<void> | undefined;
  #failure: ChunkError | undefined;

  private constructor(path: string, options: JournalOptions) {
    this.#path = path;
    this.#options = { segmentBytes: SEGMENT_BYTES_DEFAULT, ...options };
  }

  /** Passes existing records, oldest first, to `replay`. Add no records before `begin`. Errors: BadChecksum (stored records are damaged). */
  static async open(path: string, options: JournalOptions, replay: (record: JournalRecord) => Promise<void>): Promise<Journal> {
    await mkdir(path, { recursive: true });
    const journal = new Journal(path, options);
    await journal.#replay(replay);
    return journal;
  }

  /** True if the journal existed before. The replayed blocks must be in the chunk files before `begin`. */
  get wasReplayed(): boolean {
    return this.#generation > 0;
  }

  /** Starts accepting records. Call it when all replayed blocks are in the chunk files. */
  async begin(): Promise<void> {
    await this.#startSegment();
  }

  /** Bytes that a restart would have to replay now. */
  get usedBytes(): number {
    return this.#position;
  }

  /** Returns undefined if a record of this size fits in this tick, else a promise to await before calling again. Errors: NoSpace, DiskFailed. */
  waitForSpace(bytes: number): Promise<void> | undefined {
    if (this.#failure) return Promise.reject(this.#failure);
    if (this.#rotating) return this.#rotating;
    const end = this.#position + bytes;
    if (end > this.#options.segmentBytes) return this.#rotate();
    return end > this.#allocatedBytes[this.#generation % 2]! ? this.#grow(end) : undefined;
  }

  /** Adds a record. Call this only in a tick in which `waitForSpace` returned undefined. */
  add(record: JournalRecord, durable: boolean): Commit {
    const bytes = recordBytes(record.chunk, record.blocks.length);
    assertInvariant(!this.#rotating && this.#position + bytes <= this.#options.segmentBytes, 'the record fits in the segment');
    let resolve!: () => void;
    let reject!: (error: unknown) => void;
    const promise = new Promise<void>((res, rej) => {
      resolve = res;
      reject = rej;
    });
    promise.catch(() => {}); // handled by the callers that wait for it
    const waiting: PendingRecord = { record, position: this.#position, durable, promise, done: false, resolve, reject };
    this.#position += bytes;
    this.#queue.push(waiting);
    this.#running ??= this.#run();
    return waiting;
  }

  /** Resolves when everything added so far is on disk. */
  async sync(): Promise<void> {
    const wanted = this.#position;
    const generation = this.#generation;
    while (this.#generation === generation && this.#syncedBytes < wanted) {
      if (this.#failure) throw this.#failure;
      if (this.#running) await this.#running;
      else {
        this.#running = this.#guarded(() => this.#sync());
        await this.#running;
      }
    }
    if (this.#failure) throw this.#failure;
  }

  /** Starts a new generation now, even if there is space left. */
  async rotate(): Promise<void> {
    await (this.#rotating ?? this.#rotate());
    if (this.#failure) throw this.#failure;
  }

  close(): void {
    for (const fd of this.#fds) if (fd !== undefined) closeFile(fd);
    this.#failure ??= new ChunkError('DiskFailed', 'this server is stopping');
  }

  /** Writes one group after the other. Records that arrive meanwhile form the next group. */
  #run(): Promise<void> {
    return this.#guarded(async () => {
      while (this.#queue.length > 0) {
        const group = this.#queue;
        this.#queue = [];
        try {
          await this.#write(group);
          if (group.some(({ durable }) => durable)) await this.#sync();
        } catch (error) {
          for (const each of group) each.reject(error);
          throw error;
        }
        for (const each of group) {
          each.done = true;
          each.resolve();
        }
      }
    });
  }

  /** Runs `work` and keeps its failure. The segment's state is then unknown, so no record is accepted until the server restarts. */
  async #guarded(work: () => Promise<void>): Promise<void> {
    try {
      await work();
    } catch (error) {
      this.#failure ??= error as ChunkError;
    } finally {
      // Start again for records that arrived as this run ended, which would otherwise never be written.
      this.#running = this.#queue.length > 0 && !this.#failure ? this.#run() : undefined;
      if (this.#failure) for (const each of this.#queue.splice(0)) each.reject(this.#failure);
    }
  }

  async #write(group: readonly PendingRecord[]): Promise<void> {
    const pieces = group.flatMap(({ record, position }) => {
      const location = { generation: this.#generation, position, syncedBytes: this.#syncedBytes };
      return [encodeRecordHead(record, location, crc), ...record.blocks];
    });
    const first = group[0]!.position;
    await pwrite(this.#fd, pieces, first);
    this.#writtenBytes = first + pieces.reduce((sum, piece) => sum + piece.length, 0);
  }

  async #sync(): Promise<void> {
    const written = this.#writtenBytes;
    await fdatasync(this.#fd);
    this.#syncedBytes = Math.max(this.#syncedBytes, written);
  }

  #rotate(): Promise<void> {
    this.#rotating ??= this.#rotateOnce()
      .catch((error) => {
        this.#failure ??= error as ChunkError;
      })
      .finally(() => {
        this.#rotating = undefined;
      });
    return this.#rotating;
  }

  async #rotateOnce(): Promise<void> {
    while (this.#running) await this.#running;
    if (this.#failure) return;
    if (this.#syncedBytes < this.#writtenBytes) await this.#sync();
    // The other segment can be reused when its blocks are in the chunk files.
    await this.#options.checkpointed();
    this.#options.onRotate();
    this.#previousBytes = this.#position;
    await this.#startSegment();
  }

  async #startSegment(): Promise<void> {
    this.#generation++;
    const slot = this.#generation % 2;
    this.#fds[slot] ??= await openFile(join(this.#path, String(slot)), constants.O_RDWR | constants.O_CREAT);
    await pwrite(this.#fd, [encodeSegmentHeader({ generation: this.#generation, previousBytes: this.#previousBytes }, crc)], 0);
    await fdatasync(this.#fd);
    this.#allocatedBytes[slot] = Math.max(this.#allocatedBytes[slot]!, RECORDS_OFFSET);
    this.#position = RECORDS_OFFSET;
    this.#writtenBytes = RECORDS_OFFSET;
    this.#syncedBytes = RECORDS_OFFSET;
  }

  #growing: Promise<void> | undefined;

  /** Fills the segment with zeros in advance, so that a full disk is noticed before a record is accepted. */
  #grow(end: number): Promise<void> {
    const slot = this.#generation % 2;
    this.#growing ??= (async () => {
      const from = this.#allocatedBytes[slot]!;
      const to = Math.min(this.#options.segmentBytes, Math.max(end, from + GROW_BYTES));
      await pwrite(this.#fds[slot]!, [Buffer.alloc(to - from)], from);
      this.#allocatedBytes[slot] = to;
    })().finally(() => {
      this.#growing = undefined;
    });
    return this.#growing;
  }

  get #fd(): number {
    return this.#fds[this.#generation % 2]!;
  }

  async #replay(replay: (record: JournalRecord) => Promise<void>): Promise<void> {
    const segments = await Promise.all([0, 1].map((slot) => this.#readSegment(slot)));
    const found = segments
      .flatMap((segment) => {
        const header = decodeSegmentHeader(segment, crc);
        return header ? [{ segment, ...header }] : [];
      })
      .sort((a, b) => a.generation - b.generation);
    for (const [i, { segment, generation }] of found.entries()) {
      const next = found[i + 1];
      const bytesAtLeast = next?.generation === generation + 1 ? next.previousBytes : RECORDS_OFFSET;
      const { records, end, damaged } = readSegment(segment, generation, bytesAtLeast, {
        crc,
        sumOf: (block) => blockChecksum(block, crc),
      });
      if (damaged)
        throw new ChunkError('BadChecksum', `${this.#path}: records that were on disk are damaged`, { details: { offset: end } });
      for (const record of records) await replay(record);
      this.#generation = generation;
      this.#previousBytes = end;
    }
  }

  async #readSegment(slot: number): Promise<Buffer> {
    const path = join(this.#path, String(slot));
    const fd = await openFile(path, constants.O_RDWR | constants.O_CREAT);
    this.#fds[slot] = fd;
    const segment = Buffer.allocUnsafeSlow(this.#options.segmentBytes);
    const read = await pread(fd, segment, 0);
    this.#allocatedBytes[slot] = read;
    return segment.subarray(0, read);
  }
}
