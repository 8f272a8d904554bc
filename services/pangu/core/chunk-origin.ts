import type { Crc } from './blocks.ts';
import type { FileKind } from './states.ts';

/**
 * The file to which a chunk belongs, as stored in the chunk file. It identifies chunk files that have no database row, because Pangu's database was
 * lost or is older than the disks. It is a hint, written once with the first bytes: a file that is renamed later keeps its old path here. It is in
 * the header page (core/chunk-format.ts) after the records, where older servers neither read nor write. Layout, by byte offset:
 *
 *     0      magic                  24     offset of the chunk in the file, float64
 *     4      version                32     when the chunk was created, ms since 1970, float64
 *     8      flags: 1 path is cut   40     bytes of the file id, then of the path, uint32 each
 *     12     kind of file           48     file id, then path, both UTF-8
 *     16     index of the chunk     last 4 CRC32C of all before
 *
 * All numbers are little-endian, and uint32 unless stated otherwise.
 */
export interface ChunkOrigin {
  readonly file: string;
  readonly kind: FileKind;
  /** The file's path when the chunk was created, or the path that it was going to get. */
  readonly path: string;
  /** `path` is only the end of the path, because the rest did not fit. */
  readonly isPathCut?: boolean | undefined;
  /** The writer's own count of its chunks; the order in the file is that of `offset`. */
  readonly index: number;
  readonly offset: number;
  readonly madeAtMs: number;
}

export const ORIGIN_OFFSET = 1536;
/** The origin may use all space up to the checksum table. */
export const ORIGIN_BYTES = 4096 - ORIGIN_OFFSET;
const MAGIC = 0x6e_67_72_6f; // "orgn"
const VERSION = 1;
const FLAG_PATH_CUT = 1;
/** The kinds of files. The index of a kind is its number on disk. */
const KINDS = ['append', 'log', 'random'] as const satisfies readonly FileKind[];
const TEXT_OFFSET = 48;
const CRC_OFFSET = ORIGIN_BYTES - 4;

/** Writes directly into the header page. A separate buffer would cost time for each replica of each small file. */
export function writeOrigin(page: Buffer, origin: ChunkOrigin, crc: Crc): void {
  const { file, path, isPathCut = false } = origin;
  const bytes = page.subarray(ORIGIN_OFFSET, ORIGIN_OFFSET + ORIGIN_BYTES);
  const fileBytes = bytes.write(file, TEXT_OFFSET);
  const pathOffset = TEXT_OFFSET + fileBytes;
  const wholeBytes = Buffer.byteLength(path);
  const fits = wholeBytes <= CRC_OFFSET - pathOffset;
  const pathBytes = fits ? bytes.write(path, pathOffset) : writeEnd(bytes.subarray(pathOffset, CRC_OFFSET), path);
  bytes.writeUInt32LE(MAGIC, 0);
  bytes.writeUInt32LE(VERSION, 4);
  bytes.writeUInt32LE(isPathCut || !fits ? FLAG_PATH_CUT : 0, 8);
  bytes.writeUInt32LE(KINDS.indexOf(origin.kind), 12);
  bytes.writeUInt32LE(origin.index, 16);
  bytes.writeDoubleLE(origin.offset, 24);
  bytes.writeDoubleLE(origin.madeAtMs, 32);
  bytes.writeUInt32LE(fileBytes, 40);
  bytes.writeUInt32LE(pathBytes, 44);
  bytes.writeUInt32LE(crc(bytes.subarray(0, CRC_OFFSET)), CRC_OFFSET);
}

/** Writes as much of the end of a text as fits, starting at a character boundary. @returns the number of bytes */
function writeEnd(target: Buffer, text: string): number {
  const utf8 = Buffer.from(text);
  let start = utf8.length - target.length;
  while ((utf8[start]! & 0xc0) === 0x80) start++;
  return utf8.copy(target, 0, start);
}

/** Reads the origin from a header page; returns undefined if there is none or it is damaged. */
export function decodeOrigin(page: Buffer, crc: Crc): ChunkOrigin | undefined {
  if (page.length < ORIGIN_OFFSET + ORIGIN_BYTES) return undefined;
  const bytes = page.subarray(ORIGIN_OFFSET, ORIGIN_OFFSET + ORIGIN_BYTES);
  if (bytes.readUInt32LE(0) !== MAGIC || bytes.readUInt32LE(4) !== VERSION) return undefined;
  if (bytes.readUInt32LE(CRC_OFFSET) !== crc(bytes.subarray(0, CRC_OFFSET))) return undefined;
  const kind = KINDS[bytes.readUInt32LE(12)];
  if (!kind) return undefined;
  const pathOffset = TEXT_OFFSET + bytes.readUInt32LE(40);
  return {
    file: bytes.toString('utf8', TEXT_OFFSET, pathOffset),
    kind,
    path: bytes.toString('utf8', pathOffset, pathOffset + bytes.readUInt32LE(44)),
    ...((bytes.readUInt32LE(8) & FLAG_PATH_CUT) === 0 ? {} : { isPathCut: true }),
    index: bytes.readUInt32LE(16),
    offset: bytes.readDoubleLE(24),
    madeAtMs: bytes.readDoubleLE(32),
  };
}
