import {
  type ChunkIdent,
  type ChunkRecord,
  encodeHeader,
  encodeRecord,
  encodeTable,
  fullBlocks,
  recordOffset,
  TABLE_OFFSET,
} from '../core/chunk-format.ts';
import type { ChunkOrigin } from '../core/chunk-origin.ts';
import { crc } from '../crc.ts';
import type { DiskCalls } from './disk.ts';

/** Writes the records (length, sealed flag) in a chunk file's header. Two slots alternate, so one survives a torn write (core/chunk-format.ts). */
export class ChunkRecords {
  readonly #disk: DiskCalls;
  readonly #fd: number;
  readonly #ident: ChunkIdent;
  /** CRC32C of each full block. */
  readonly #table: Uint32Array;
  readonly #syncDirectory: () => Promise<void>;
  #headerWritten = false;
  /** Written with the header; setting it later has no effect. */
  origin: ChunkOrigin | undefined;
  /** `#newest`: the newest valid record. `#sequence`: the highest number used. `#protectedSequence`: the newest record known to be on disk. */
  #newest: ChunkRecord | undefined;
  #sequence = 0;
  #protectedSequence = 0;
  #directorySynced = false;

  constructor(disk: DiskCalls, fd: number, ident: ChunkIdent, table: Uint32Array, syncDirectory: () => Promise<void>) {
    this.#disk = disk;
    this.#fd = fd;
    this.#ident = ident;
    this.#table = table;
    this.#syncDirectory = syncDirectory;
  }

  get headerWritten(): boolean {
    return this.#headerWritten;
  }

  get recordedLength(): number {
    return this.#newest?.length ?? 0;
  }

  /** Initialises from an existing file. `newest`: undefined if no record is valid. `sequence`: the highest sequence number written. */
  initialize(newest: ChunkRecord | undefined, sequence: number): void {
    this.#headerWritten = true;
    this.#newest = newest;
    this.#sequence = sequence;
  }

  /** Forces the next record to be written even if nothing has changed. */
  invalidate(): void {
    this.#newest = undefined;
  }

  /** Writes the header and the first bytes in one call, with the first record if there is one. */
  async begin(record: Omit<ChunkRecord, 'sequence'> | undefined, bytes: Uint8Array): Promise<void> {
    const first = record && { ...record, sequence: 1 };
    await this.#disk.pwrite(this.#fd, [encodeHeader(this.#ident, first, this.#table, crc, this.origin), bytes], 0);
    this.initialize(first, first?.sequence ?? 0);
  }

  /** Writes a record, unless the newest one has the same content. */
  async write(wanted: Omit<ChunkRecord, 'sequence'>): Promise<void> {
    if (this.#newest?.length === wanted.length && this.#newest.sealed === wanted.sealed) return;
    // Do not overwrite the slot of the record that is known to be on disk: skip a sequence number if needed.
    let sequence = this.#sequence + 1;
    if (sequence % 2 === this.#protectedSequence % 2) sequence += 1;
    const record = { ...wanted, sequence };
    const recorded = Math.min(fullBlocks(this.recordedLength), fullBlocks(wanted.length));
    const table = encodeTable(this.#table, recorded, fullBlocks(wanted.length));
    if (!this.#headerWritten) {
      const header = encodeHeader(this.#ident, undefined, this.#table, crc, this.origin);
      await this.#disk.pwrite(this.#fd, [header], 0);
    }
    this.#headerWritten = true;
    if (table.length > 0) await this.#disk.pwrite(this.#fd, [table], TABLE_OFFSET + recorded * 4);
    await this.#disk.pwrite(this.#fd, [encodeRecord(record, crc)], recordOffset(sequence));
    this.#newest = record;
    this.#sequence = sequence;
  }

  /** Resolves when the whole file and its name are on disk. */
  async sync(): Promise<void> {
    const sequence = this.#newest?.sequence ?? 0;
    await Promise.all([this.#disk.fdatasync(this.#fd), this.#directorySynced ? undefined : this.#syncDirectory()]);
    this.#directorySynced = true;
    this.#protectedSequence = sequence;
  }
}
