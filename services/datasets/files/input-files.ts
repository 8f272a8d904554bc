/**
 * Reads the input of one instance of a task: its byte ranges of files, in order and block by block. It yields *pieces*: the slices of blocks that
 * hold the instance's records. A range's `trimmer` finds where its first record starts and its last one ends (core/records.ts). A file is in Pangu,
 * in a bucket, or in a directory that all nodes mount.
 *
 * Read-ahead hides Pangu's latency in two ways. Within a range, two blocks are requested at a time. While a range is processed, the first blocks of
 * the next ranges are already requested, which matters most for instances with a thousand small files.
 */
import { FeitianError, messageOf } from '../../base/errors.ts';
import type { PanguClient } from '../../pangu/contract.ts';
import type { Members } from '../archives/members.ts';
import { DatasetError, type InputFormat, type PlannedArchives, type Splits } from '../contract.ts';
import { COMPRESSION_HEADER_BYTES, type Compression, detectCompression, isZip } from '../core/compression.ts';
import { formatTraits } from '../core/formats.ts';
import { NO_BYTES } from '../core/memory.ts';
import { isObjectPath } from '../core/object-path.ts';
import { type RangeTrimmer, trimFixed, trimLines } from '../core/records.ts';
import { isSharedDirectoryPath } from '../core/shared-path.ts';
import { parseUnpublishedVersion } from '../files-contract.ts';
import { inputFailure } from './input-failure.ts';
import type { ObjectFiles } from './object-files.ts';
import { type PlannedFiles, readSplits } from './read-splits.ts';
import { SharedFiles } from './shared-files.ts';
import { checkedText, encodingOf, inUtf8, memberText, refuseCompressed } from './text-pieces.ts';
import { type OpenFile, openWithVector } from './with-vector.ts';

/** Large enough that the cost per request does not matter, small enough for a container's memory. */
const BLOCK_BYTES = 2 << 20;
/**
 * Bytes that are requested beyond the end of a range, to complete its last line. This is nearly always enough, and at the end of a file it saves a
 * request. For longer lines, each further request is twice as large, up to a block.
 */
const BEYOND_BYTES = 64 << 10;
const RANGES_AHEAD = 12;
const RANGES_AHEAD_BYTES = 8 << 20;

export interface InputSlice {
  block: Uint8Array;
  start: number;
  end: number;
  path: string;
  /** Set for the first piece of a range. No record continues from the piece before it. */
  first: boolean;
  /** Where the range of a text file begins, if not at the file's start. */
  offset?: number;
  /** The range has been checked to be UTF-8. */
  isText?: true;
}

interface OpenRange {
  path: string;
  file: OpenFile;
  trimmer: RangeTrimmer;
  /** Pending reads, oldest first. */
  reads: { asked: number; bytes: Promise<Buffer> }[];
  position: number;
  /** How much to request when only the end of the last line is missing. */
  beyondBytes: number;
  /** The first bytes of a file that is read as text. They show its compression and its byte-order mark. */
  header: Promise<Uint8Array>;
}

/** For the reads of schema inference, whose ranges are cut to whole lines. */
interface Sampling {
  /** Called before a zip file or a workbook is read. */
  onArchive(): void;
}

/** Clients for the storage that every node reaches through the cluster: Pangu and OSS. */
export interface Storage {
  readonly pangu: PanguClient;
  /** Loads the OSS client lazily, because only jobs that read objects need it. */
  objects(): Promise<ObjectFiles>;
  /** The bytes of this version of a file, if they are in memory. */
  cached?(path: string, version: string): Buffer | undefined;
  /** Opens a file of Pangu. `id` is empty if the plan has none. @default a new reader for each range */
  openStored?(path: string, id: string): Promise<OpenFile>;
  /** If set, all files are read through it. */
  open?(path: string): OpenFile;
}

interface WholeFile {
  path: string;
  version: string | undefined;
  size: number;
}

const isInPangu = (path: string): boolean => !isSharedDirectoryPath(path) && !isObjectPath(path);

export class FileInput {
  readonly #pangu: PanguClient;
  readonly #shared: SharedFiles;
  readonly #objects: Storage['objects'];
  readonly #cached: Storage['cached'];
  readonly #openStored: NonNullable<Storage['openStored']>;
  readonly #openAny: Storage['open'];
  readonly #format: InputFormat;
  #splits: { path: string; file: PlannedFiles } | undefined;
  /** Files with fixed-length records whose size was already checked. */
  readonly #checked = new Set<string>();
  /** The headers of files in which an instance's range does not start at offset 0. */
  readonly #headers = new Map<string, Promise<Uint8Array>>();

  constructor({ pangu, objects, cached, openStored, open }: Storage, sharedDirectories: readonly string[], format: InputFormat) {
    this.#pangu = pangu;
    this.#objects = objects;
    this.#cached = cached;
    this.#openStored = openStored ?? ((path, id) => pangu.open(path, 'r', id === '' ? {} : { id }));
    this.#openAny = open;
    this.#shared = new SharedFiles(sharedDirectories);
    this.#format = format;
  }

  async *pieces(splits: Splits, instance: number, sampling?: Sampling): AsyncGenerator<InputSlice> {
    const planned: PlannedFiles = typeof splits === 'string' ? await this.#readSplits(splits) : splits;
    const { files, versions, instances, leftOut = [] } = planned;
    const encoding = planned.encoding ?? planned.table?.encoding;
    const { text, cut } = formatTraits(this.#format);
    const cutsLines = cut === 'lines' || (text && sampling !== undefined);
    const ranges = instances[instance];
    if (!ranges) throw new DatasetError('InputNotFound', `the list of splits has no instance ${instance}`);
    // `leftOut` has notes about hidden files that were skipped. Only instance 0 logs them.
    if (instance === 0) for (const note of leftOut) process.stderr.write(`feitian: ${note}\n`);
    const opening: Promise<OpenRange>[] = [];
    let next = 0;
    let bytesAhead = 0;
    const readAhead = (): void => {
      while (next < ranges.length && opening.length < RANGES_AHEAD && (opening.length === 0 || bytesAhead < RANGES_AHEAD_BYTES)) {
        const [file, offset, length] = ranges[next++]!;
        bytesAhead += Math.min(length, BLOCK_BYTES);
        const open = this.#open(files[file]!, versions?.[file] ?? '', offset, length, cutsLines);
        open.catch(() => {});
        opening.push(open);
      }
    };
    try {
      for (let i = 0; i < ranges.length; i++) {
        readAhead();
        const range = await opening.shift()!;
        bytesAhead -= Math.min(ranges[i]![2], BLOCK_BYTES);
        readAhead();
        const [file, offset, length] = ranges[i]!;
        try {
          if (length === 0 && this.#format.kind === 'file') yield { block: NO_BYTES, start: 0, end: 0, path: range.path, first: true };
          const whole = { path: range.path, version: versions?.[file], size: planned.sizes?.[file] ?? length };
          const readArchive = (): AsyncGenerator<InputSlice> => {
            sampling?.onArchive();
            return this.#readMembers(whole, planned.table?.archive ?? {}, encoding);
          };
          yield* text ? this.#readText(range, offset, encoding, readArchive) : this.#read(range);
        } finally {
          await close(range);
        }
      }
    } finally {
      for (const open of opening) void open.then(close).catch(() => {});
    }
  }

  /** The tables in a zip file or a workbook. Undefined if the file is neither. `onRead` is called at each read. */
  async members({ path, version = '', size }: WholeFile, choice: PlannedArchives, onRead = (): void => {}): Promise<Members | undefined> {
    const read = async (position: number, length: number): Promise<Buffer> => {
      onRead();
      try {
        const file = await this.#openFile(path, version);
        return await file.read(position, Math.min(length, size - position)).finally(() => file.close());
      } catch (error) {
        throw inputFailure(error, path);
      }
    };
    if (size === 0 || !isZip(detectCompression(path, await read(0, COMPRESSION_HEADER_BYTES)))) return undefined;
    const { findMembers } = await import('../archives/members.ts');
    return findMembers({ path, size, read }, choice);
  }

  async #readSplits(path: string): Promise<PlannedFiles> {
    if (this.#splits?.path !== path) this.#splits = { path, file: await readSplits(this.#pangu, path) };
    return this.#splits.file;
  }

  async #open(path: string, version: string, offset: number, length: number, cutsLines: boolean): Promise<OpenRange> {
    try {
      const recordBytes = this.#format.kind === 'fixed' ? this.#format.bytes : 1;
      const trimmer = cutsLines ? trimLines(offset, length) : trimFixed(offset, length, recordBytes);
      if (recordBytes > 1 && isInPangu(path) && !this.#openAny) await this.#checkLength(path, recordBytes);
      const range: OpenRange = {
        path,
        file: await this.#openFile(path, version),
        trimmer,
        reads: [],
        position: trimmer.position,
        beyondBytes: BEYOND_BYTES,
        header: Promise.resolve(NO_BYTES),
      };
      if (!trimmer.done) requestNextBlock(range);
      if (formatTraits(this.#format).text) range.header = this.#readHeader(range, offset);
      range.header.catch(() => {});
      return range;
    } catch (error) {
      throw inputFailure(error, path);
    }
  }

  async #openFile(path: string, version: string): Promise<OpenFile> {
    if (this.#openAny) return this.#openAny(path);
    const bytes = this.#cached?.(path, version);
    if (bytes) return { read: async (at, length) => Buffer.from(bytes.subarray(at, at + length)), close: async () => {} };
    const unpublished = parseUnpublishedVersion(path, version);
    if (unpublished) return this.#openStored(unpublished.storedAt, unpublished.id);
    if (isObjectPath(path)) return (await this.#objects()).open(path, version);
    return isSharedDirectoryPath(path)
      ? await this.#shared.open(path, version)
      : await openWithVector(path, (stored) => this.#openStored(stored, version));
  }

  async #checkLength(path: string, recordBytes: number): Promise<void> {
    if (this.#checked.has(path)) return;
    const { size } = await this.#pangu.stat(path);
    if (size % recordBytes !== 0)
      throw new DatasetError('InputCorrupt', `${path} has ${size} bytes, which is not a multiple of the record length ${recordBytes}`);
    this.#checked.add(path);
  }

  /** A range at offset 0 has already requested the file's first bytes. Others need an extra read. */
  #readHeader({ path, file, reads }: OpenRange, offset: number): Promise<Uint8Array> {
    if (offset === 0) return reads[0]?.bytes ?? Promise.resolve(NO_BYTES);
    const header = this.#headers.get(path) ?? file.read(0, COMPRESSION_HEADER_BYTES);
    this.#headers.set(path, header);
    return header;
  }

  async *#readMembers(file: WholeFile, choice: PlannedArchives, encoding: string | undefined): AsyncGenerator<InputSlice> {
    for (const member of (await this.members(file, choice))!.members) yield* memberText(member, encoding);
  }

  async *#readText(
    range: OpenRange,
    offset: number,
    encoding: string | undefined,
    readArchive: () => AsyncGenerator<InputSlice>,
  ): AsyncGenerator<InputSlice> {
    const { path } = range;
    const header = await range.header.catch((error) => {
      throw inputFailure(error, path);
    });
    const compression = detectCompression(path, header);
    if (this.#isTable && isZip(compression)) {
      if (offset === 0) yield* readArchive();
      return;
    }
    if (compression?.kind === 'other') refuseCompressed(path, compression);
    const options = { isLines: this.#format.kind === 'lines', encoding };
    const known = await encodingOf(header, options);
    // A compressed file can only be read from its beginning, and so can UTF-16, in which any character may have the byte of a line break.
    if (compression || known?.encoding.name.startsWith('utf-16')) {
      if (offset === 0) yield* checkedText(this.#readWhole(range, compression?.kind), options);
    } else if (offset === 0) yield* checkedText(this.#read(range), options);
    else yield* known ? inUtf8(this.#read(range, { offset }), known) : this.#read(range, { offset });
  }

  get #isTable(): boolean {
    return this.#format.kind === 'csv' || this.#format.kind === 'json';
  }

  async *#readWhole(range: OpenRange, compression: Compression | undefined): AsyncGenerator<InputSlice> {
    const { decompress } = await import('./decompress.ts');
    const { path } = range;
    let first = true;
    try {
      for await (const bytes of compression ? decompress(this.#blocks(range), compression) : this.#blocks(range)) {
        if (bytes.length === 0) continue;
        const block = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length); // a Buffer, because V8 is slower if byte arrays have mixed classes
        yield { block, start: 0, end: block.length, path, first };
        first = false;
      }
    } catch (error) {
      if (error instanceof FeitianError) throw inputFailure(error, path);
      const why = `it begins as a file that is packed with ${compression}, but then: ${messageOf(error)}`;
      throw new DatasetError('InputCorrupt', `${path} is damaged: ${why}`, { cause: error });
    }
  }

  async *#read(range: OpenRange, origin?: { offset: number }): AsyncGenerator<InputSlice> {
    const { trimmer, path } = range;
    if (trimmer.done) return;
    let first = true;
    for await (const block of this.#blocks(range)) {
      const { start, end } = trimmer.feed(block);
      if (start < end) {
        yield { block, start, end, path, first, ...origin };
        first = false;
      }
      if (trimmer.done) return;
    }
  }

  /** Reads from the beginning of the range to the end of the file. */
  async *#blocks(range: OpenRange): AsyncGenerator<Buffer> {
    const { trimmer, reads, path } = range;
    for (;;) {
      while (reads.length === 0 || (reads.length < 2 && range.position < trimmer.certainEnd)) requestNextBlock(range);
      const { asked, bytes } = reads.shift()!;
      let block: Buffer;
      try {
        block = await bytes;
      } catch (error) {
        throw inputFailure(error, path);
      }
      if (reads.length === 0 && range.position < trimmer.certainEnd && block.length === asked) requestNextBlock(range);
      yield block;
      if (block.length < asked) return;
    }
  }
}

function requestNextBlock(range: OpenRange): void {
  const bytesLeft = range.trimmer.certainEnd - range.position;
  const asked = bytesLeft > 0 ? Math.min(BLOCK_BYTES, bytesLeft + BEYOND_BYTES) : range.beyondBytes;
  if (bytesLeft <= 0) range.beyondBytes = Math.min(BLOCK_BYTES, 2 * range.beyondBytes);
  const bytes = range.file.read(range.position, asked);
  bytes.catch(() => {});
  range.reads.push({ asked, bytes });
  range.position += asked;
}

async function close({ file, reads, path }: OpenRange): Promise<void> {
  await Promise.allSettled(reads.map(({ bytes }) => bytes));
  try {
    await file.close();
  } catch (error) {
    throw new DatasetError('StorageFailed', `could not close ${path}: ${messageOf(error)}`, { cause: error });
  }
}
