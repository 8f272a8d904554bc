/** Lists and unpacks the entries of a zip file that is read by position. Nothing stays open between two reads. */
import { Readable } from 'node:stream';
import { crc32 } from 'node:zlib';
import { type Entry, fromRandomAccessReaderPromise, RandomAccessReader, type ZipFile } from 'yauzl';
import { FeitianError, messageOf } from '../../base/errors.ts';
import { formatBytes } from '../../base/units.ts';
import { DatasetError } from '../contract.ts';

export interface ZipSource {
  path: string;
  size: number;
  read(position: number, length: number): Promise<Buffer>;
}

export interface ZipEntry {
  name: string;
  packedBytes: number;
  /** Unpacking fails if the entry has more, so limits can rely on it. */
  bytes: number;
  read(): AsyncIterable<Buffer>;
}

const BLOCK_BYTES = 1 << 20;
const ENTRIES_MAX = 100_000;

/** The library asks for a few bytes at a time, mostly in order. */
class BlockReader extends RandomAccessReader {
  readonly #source: ZipSource;
  #last: { start: number; bytes: Promise<Buffer> } | undefined;

  constructor(source: ZipSource) {
    super();
    this.#source = source;
  }

  override _readStreamForRange(start: number, end: number): Readable {
    return Readable.from(this.#range(start, end), { objectMode: false });
  }

  async *#range(from: number, end: number): AsyncGenerator<Buffer> {
    for (let start = from - (from % BLOCK_BYTES); start < end; start += BLOCK_BYTES) {
      if (this.#last?.start !== start) this.#last = { start, bytes: this.#source.read(start, BLOCK_BYTES) };
      yield (await this.#last.bytes).subarray(Math.max(0, from - start), end - start);
    }
  }
}

/** Errors of the storage pass through. */
const asDamage = (path: string, error: unknown): unknown =>
  error instanceof FeitianError ? error : new DatasetError('InputCorrupt', `${path} is damaged: ${messageOf(error)}`, { cause: error });

/** Leaves out directories. Errors: InputCorrupt. */
export async function readZip(source: ZipSource): Promise<ZipEntry[]> {
  const { path, size } = source;
  try {
    const zip = await fromRandomAccessReaderPromise(new BlockReader(source), size, { autoClose: false });
    if (zip.entryCount > ENTRIES_MAX)
      throw new DatasetError('InputCorrupt', `${path} has ${zip.entryCount} files, and at most ${ENTRIES_MAX} are read; unpack it first`);
    const entries: ZipEntry[] = [];
    for await (const entry of zip.eachEntry()) {
      const { fileName: name, compressedSize: packedBytes, uncompressedSize: bytes } = entry;
      if (!name.endsWith('/')) entries.push({ name, packedBytes, bytes, read: () => unpack(path, zip, entry) });
    }
    return entries;
  } catch (error) {
    throw asDamage(path, error);
  }
}

async function* unpack(path: string, zip: ZipFile, entry: Entry): AsyncGenerator<Buffer> {
  if (!entry.canDecodeFileData()) {
    const why = entry.isEncrypted() ? 'has a password' : 'is packed with another method than deflate';
    throw new DatasetError('InputCorrupt', `${entry.fileName} in ${path} ${why}; unpack it first`);
  }
  try {
    let checksum = 0;
    for await (const bytes of await zip.openReadStreamPromise(entry)) {
      checksum = crc32(bytes, checksum);
      yield bytes;
    }
    if (checksum !== entry.crc32) throw new Error(`the checksum of ${entry.fileName} is wrong`);
  } catch (error) {
    throw asDamage(path, error);
  }
}

/** Errors: InputCorrupt. */
export function assertAtMost(bytesMax: number, entries: readonly ZipEntry[], what: string, advice: string): void {
  const bytes = entries.reduce((sum, entry) => sum + entry.bytes, 0);
  if (bytes > bytesMax)
    throw new DatasetError(
      'InputCorrupt',
      `${what}: ${formatBytes(bytes)} when unpacked, and the limit is ${formatBytes(bytesMax)}; ${advice}`,
    );
}
