/** Lists and unpacks the entries of a zip file that is read by position. Nothing stays open between two reads. */
import { isUtf8 } from 'node:buffer';
import { constants } from 'node:fs';
import { Readable } from 'node:stream';
import { crc32 } from 'node:zlib';
import { type Entry, fromRandomAccessReaderPromise, getFileNameLowLevel, RandomAccessReader, type ZipFile } from 'yauzl';
import { FeitianError, messageOf } from '../../base/errors.ts';
import { formatBytes } from '../../base/units.ts';
import { DatasetError } from '../contract.ts';
import type { Encoding } from '../files/transcoder.ts';

export interface ZipSource {
  path: string;
  size: number;
  read(position: number, length: number): Promise<Buffer>;
}

export interface ZipEntry {
  /** The zip file's path, for messages. */
  path: string;
  name: string;
  /** The name as the format of zip files defines it, which is what documents and plans of release 0.4 have. */
  literalName: string;
  /** A symbolic link, whose content is the path of its target. */
  isLink: boolean;
  packedBytes: number;
  /** Unpacking fails if the entry has more, so limits can rely on it. */
  bytes: number;
  read(): AsyncIterable<Buffer>;
}

const BLOCK_BYTES = 1 << 20;
const ENTRIES_MAX = 100_000;
const ENTRY_SIGNATURE = Buffer.from('PK\x01\x02');
const UNIX = 3;
const UNICODE_PATH_FIELD = 0x7075;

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

/** Leaves out directories. `encoding` is that of names which are not UTF-8. Errors: InputCorrupt. */
export async function readZip(source: ZipSource, encoding?: Encoding): Promise<ZipEntry[]> {
  const { path, size } = source;
  try {
    // The library would refuse names such as `/`, which do no harm since nothing is written to them.
    const zip = await fromRandomAccessReaderPromise(new BlockReader(source), size, { autoClose: false, decodeStrings: false });
    if (zip.entryCount > ENTRIES_MAX)
      throw new DatasetError('InputCorrupt', `${path} has ${zip.entryCount} files, and at most ${ENTRIES_MAX} are read; unpack it first`);
    const entries: Entry[] = [];
    for await (const entry of zip.eachEntry()) entries.push(entry);
    // Some writers count the entries in 16 bits, whatever their number.
    if (ENTRY_SIGNATURE.equals(await source.read(Number(zip.readEntryCursor), ENTRY_SIGNATURE.length)))
      throw new DatasetError('InputCorrupt', `${path} has more files than the ${zip.entryCount} that it declares; unpack it first`);
    return entries.map((entry) => entryOf(path, zip, entry, encoding)).filter(({ name, bytes }) => bytes > 0 || !name.endsWith('/'));
  } catch (error) {
    throw asDamage(path, error);
  }
}

function entryOf(path: string, zip: ZipFile, entry: Entry, encoding: Encoding | undefined): ZipEntry {
  const { generalPurposeBitFlag, fileNameRaw, extraFields, versionMadeBy, externalFileAttributes } = entry;
  const literalName = getFileNameLowLevel(generalPurposeBitFlag, fileNameRaw, extraFields, false);
  const isDeclared = extraFields.some(({ id }) => id === UNICODE_PATH_FIELD);
  const name = isDeclared ? literalName : nameOf(entry, encoding);
  const mode = versionMadeBy >>> 8 === UNIX ? externalFileAttributes >>> 16 : 0;
  return {
    path,
    name,
    literalName,
    isLink: (mode & constants.S_IFMT) === constants.S_IFLNK,
    packedBytes: entry.compressedSize,
    bytes: entry.uncompressedSize,
    read: () => unpack(path, name, zip, entry),
  };
}

/** The format prescribes code page 437 for a name that is not flagged as UTF-8, but macOS and Linux write UTF-8 without the flag. */
function nameOf({ fileNameRaw }: Entry, encoding: Encoding | undefined): string {
  if (isUtf8(fileNameRaw)) return fileNameRaw.toString().replaceAll('\\', '/');
  if (encoding) return encoding.createDecoder().decode(fileNameRaw).replaceAll('\\', '/');
  // Backslashes stay, because in Shift JIS and GBK that byte can be half of a character.
  return getFileNameLowLevel(0, fileNameRaw, [], true);
}

async function* unpack(path: string, name: string, zip: ZipFile, entry: Entry): AsyncGenerator<Buffer> {
  if (!entry.canDecodeFileData()) {
    const why = entry.isEncrypted() ? 'has a password' : 'is packed with another method than deflate';
    throw new DatasetError('InputCorrupt', `${name} in ${path} ${why}; unpack it first`);
  }
  try {
    let checksum = 0;
    for await (const bytes of await zip.openReadStreamPromise(entry)) {
      checksum = crc32(bytes, checksum);
      yield bytes;
    }
    if (checksum !== entry.crc32) throw new Error(`the checksum of ${name} is wrong`);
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
