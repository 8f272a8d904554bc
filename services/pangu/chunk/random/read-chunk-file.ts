import { constants } from 'node:fs';
import { hasCode } from '../../../base/errors.ts';
import { ChunkError } from '../../chunk-contract.ts';
import {
  decodeRegion,
  decodeState,
  decodeStub,
  encodeChecksums,
  type RandomState,
  regionBytes,
  regionOffset,
  STATE_BYTES,
  type Stub,
} from '../../core/random-format.ts';
import { crc } from '../../crc.ts';
import { closeFile, openFile, pread } from '../disk.ts';

/** The largest size of a region (see `readChunkFile`) in pages of 4 KiB, which a chunk of 1 GiB needs. */
const MAX_REGION_PAGES = 1 + 256;

interface Region {
  state: RandomState;
  table: Uint32Array;
}

/** `fd`: the file with the data. It is read-only if the chunk shares it with clones. */
export interface OpenedFile extends Region {
  fd: number;
  isShared: boolean;
}

/**
 * Opens the file of a random-access chunk. It has two headers (*regions*), written alternately, each with the chunk's state and checksum table; the
 * newer one is read. Clones share a chunk's data copy-on-write: the file is then a small stub, and checksums and data are at `linkPath`. A crash can
 * tear a region. That is tolerated only if the journal has all changes since the checkpoint `base`, and the valid region is no older than that.
 * Without `base`, both regions must be valid (`whole`). Errors: NoChunk, BadChecksum, DiskFailed.
 */
export async function readChunkFile(paths: { path: string; linkPath: string }, chunk: string, base?: number): Promise<OpenedFile> {
  const fd = await openFile(paths.path, constants.O_RDWR);
  let stub: Stub | undefined;
  try {
    const page = Buffer.alloc(STATE_BYTES);
    await pread(fd, page, 0);
    stub = decodeStub(page, crc);
    if (!stub) return { ...(await readNewest(fd, page, chunk, base)), fd, isShared: false };
  } catch (error) {
    closeFile(fd);
    throw error;
  }
  closeFile(fd);
  if (stub.chunk !== chunk) throw damagedError(chunk);
  return readShared(paths.linkPath, stub);
}

/** Finds the region of a shared file whose checksum table matches this stub. `turn` is that region's index. Errors: BadChecksum, DiskFailed. */
export async function findTable(fd: number, { chunk, capacityBytes, tableCrc }: Stub): Promise<{ turn: number; table: Uint32Array }> {
  const regions = await readRegions(fd, capacityBytes);
  const [found] = regions
    .flatMap(({ whole }, slot) => (whole && crc(encodeChecksums(whole.table)) === tableCrc ? [{ ...whole, turn: slot }] : []))
    .sort(newestFirst);
  if (!found) throw damagedError(chunk);
  return found;
}

async function readShared(path: string, stub: Stub): Promise<OpenedFile> {
  const fd = await openFile(path, constants.O_RDONLY).catch((error) => {
    throw hasCode(error, 'NoChunk') ? damagedError(stub.chunk) : error;
  });
  try {
    return { state: stub, table: (await findTable(fd, stub)).table, fd, isShared: true };
  } catch (error) {
    closeFile(fd);
    throw error;
  }
}

async function readNewest(fd: number, firstPage: Buffer, chunk: string, base: number | undefined): Promise<Region> {
  const capacityBytes = decodeState(firstPage, crc)?.capacityBytes ?? (await capacityInSecondRegion(fd));
  if (capacityBytes === undefined) throw damagedError(chunk);
  const regions = await readRegions(fd, capacityBytes);
  const [newest] = regions.flatMap(({ whole }) => whole ?? []).sort(newestFirst);
  if (newest?.state.chunk !== chunk) throw damagedError(chunk);
  const complete = regions.every(({ whole, empty }) => whole || (empty && newest.state.sequence === 1));
  if (!complete && !(base !== undefined && newest.state.sequence >= base)) throw damagedError(chunk);
  return newest;
}

function readRegions(fd: number, capacityBytes: number): Promise<{ whole: Region | undefined; empty: boolean }[]> {
  return Promise.all(
    [0, 1].map(async (slot) => {
      const bytes = Buffer.alloc(regionBytes(capacityBytes));
      await pread(fd, bytes, regionOffset(capacityBytes, slot));
      return { whole: decodeRegion(bytes, crc), empty: bytes.every((byte) => byte === 0) };
    }),
  );
}

/** Reads the capacity when the first region is damaged. The offset of the second region depends on the capacity, so this tries all possible offsets. */
async function capacityInSecondRegion(fd: number): Promise<number | undefined> {
  const page = Buffer.alloc(STATE_BYTES);
  for (let pages = 2; pages <= MAX_REGION_PAGES; pages++) {
    if ((await pread(fd, page, pages * 4096)) < page.length) return undefined;
    const found = decodeState(page, crc);
    if (found && regionBytes(found.capacityBytes) === pages * 4096) return found.capacityBytes;
  }
  return undefined;
}

const newestFirst = (a: Region, b: Region): number => b.state.sequence - a.state.sequence;

function damagedError(chunk: string): ChunkError {
  return new ChunkError('BadChecksum', `the state of chunk ${chunk} is damaged`, { details: { offset: 0 } });
}
