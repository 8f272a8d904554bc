import { constants } from 'node:fs';
import { stat } from 'node:fs/promises';
import { ignoreCodes, messageOf } from '../../../base/errors.ts';
import { inParallel } from '../../../base/in-parallel.ts';
import type { CallContext } from '../../../kuafu/contract.ts';
import { ChunkError } from '../../chunk-contract.ts';
import { dataOffset, decodeIdent, readableRecords, TABLE_OFFSET } from '../../core/chunk-format.ts';
import { decodeOrigin } from '../../core/chunk-origin.ts';
import { crc } from '../../crc.ts';
import type { ChunkHeader } from '../../header-contract.ts';
import type { ChunkStore } from '../chunk-store.ts';
import type { ChunkServerContext, Request } from '../context.ts';
import type { ChunkDisk } from '../disks/chunk-disk.ts';
import { LogRegion } from '../log/log-region.ts';

/** The size of Node's thread pool for file operations. Other reads and writes queue behind at most this many header reads. */
const AT_ONCE = 4;

/** Reads the headers of chunk files, to recover files that the database has lost. Random-access chunks (the store `random`) are not supported. */
export async function headers(
  context: ChunkServerContext,
  request: Request<'headers'>,
  { signal }: Pick<CallContext, 'signal'>,
): Promise<{ headers: ChunkHeader[]; unreadable: { chunk: string; reason: string }[] }> {
  const { store, random } = context;
  const found: ChunkHeader[] = [];
  const unreadable: { chunk: string; reason: string }[] = [];
  const notFound: string[] = [];
  await inParallel(
    request.chunks,
    AT_ONCE,
    async (chunk) => {
      try {
        const header = await readHeader(store, chunk);
        if (header) found.push(header);
        else notFound.push(chunk);
      } catch (error) {
        unreadable.push({ chunk, reason: messageOf(error) });
      }
    },
    () => !signal.aborted,
  );
  const randomChunks = notFound.length > 0 ? new Set(await random.list()) : new Set();
  for (const chunk of notFound)
    if (randomChunks.has(chunk) || (await random.quarantine?.find(chunk)))
      unreadable.push({ chunk, reason: 'it belongs to a random file' });
  return { headers: found, unreadable };
}

/** Reads the header of a chunk's file, from `chunks/` or from quarantine. Returns undefined if there is no file. Errors: BadChecksum, DiskFailed. */
async function readHeader(store: ChunkStore, chunk: string): Promise<ChunkHeader | undefined> {
  for (const disk of store.disks.usable) {
    const header = await readFrom(disk, disk.pathOf(chunk), chunk);
    if (header?.sealed) return header;
    // The chunk may be open and longer than its header says. `use` opens it without changing it.
    if (header) return store.use(chunk, async ({ length, sealed }) => ({ ...header, length, sealed }));
  }
  for (const disk of store.disks.usable) {
    const quarantined = await disk.quarantine.find(chunk);
    const header = quarantined && (await readFrom(disk, disk.quarantine.pathOf(quarantined), chunk));
    if (header) return { ...header, quarantinedOn: quarantined.day };
  }
  return undefined;
}

async function readFrom({ calls }: ChunkDisk, path: string, chunk: string): Promise<ChunkHeader | undefined> {
  const fd = await calls.openFile(path, constants.O_RDONLY).catch(ignoreCodes('NoChunk'));
  if (fd === undefined) return undefined;
  try {
    const page = Buffer.alloc(TABLE_OFFSET);
    await calls.pread(fd, page, 0);
    const ident = decodeIdent(page, crc);
    if (ident?.chunk !== chunk) throw new ChunkError('BadChecksum', `the header of chunk ${chunk} is damaged on disk`);
    const { capacityBytes } = ident;
    const [newest] = readableRecords(page, capacityBytes, crc);
    const sealed = newest?.sealed ?? false;
    const log = new LogRegion(calls, fd, dataOffset(capacityBytes) + capacityBytes);
    const last = sealed ? undefined : (await log.read()).at(-1);
    const length = last ? last.offset + last.length : (newest?.length ?? 0);
    const { mtimeMs } = await stat(path);
    const origin = decodeOrigin(page, crc);
    return { chunk, capacityBytes, length, sealed, changedAtMs: Math.max(0, Math.round(mtimeMs)), ...(origin ? { origin } : {}) };
  } finally {
    calls.closeFile(fd);
  }
}
