import { constants, renameSync } from 'node:fs';
import { link, mkdir, readdir, rm, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { ignoreCodes } from '../../../base/errors.ts';
import { faultPoint } from '../../../base/fault-points.ts';
import { newId } from '../../../base/ids.ts';
import { ChunkError } from '../../chunk-contract.ts';
import { differingRanges } from '../../core/random-access-ranges.ts';
import {
  encodeChecksums,
  encodeRegion,
  encodeStub,
  RANDOM_BLOCK_BYTES,
  type RandomState,
  randomDataOffset,
  regionOffset,
  STATE_BYTES,
} from '../../core/random-format.ts';
import { crc } from '../../crc.ts';
import { DirectorySync } from '../directory-sync.ts';
import { fdatasync, fileBytesAt, fsync, pread, pwrite, toDiskError, withFile } from '../disk.ts';
import { findTable } from './read-chunk-file.ts';
import type { SpareSpace } from './spare-space.ts';

/** Blocks in one read and write of a copy: 1 MiB. */
const COPY_BLOCKS = 256;
const NEW_FILE = constants.O_RDWR | constants.O_CREAT | constants.O_EXCL;

/** A chunk whose blocks are all in its file. `isDeleted` is checked in the tick that replaces the file, so a deleted chunk stays deleted. */
export interface StoredChunk {
  state: RandomState;
  table: Uint32Array;
  isDeleted(): boolean;
}

/**
 * Lets cloned chunks of random-access files share a chunk file (copy-on-write). A shared chunk has two names:
 * - `chunks/<chunk>`: a stub with its id and version (core/random-format.ts), which can change without a copy.
 * - `shared/<chunk>`: a hard link to the file with the checksums and the data. The file system frees the file with its last link.
 *
 * Invariants, also after a crash at any step:
 * 1. A file that two chunks use has no name in `chunks/`. Checkpoints write only there, in every version of Feitian, so it never changes.
 * 2. A stub has its link: the link is on disk before the stub, and is removed after it. A link without a stub is garbage (`removeGarbage`).
 *
 * Each method first checks what is on disk, so it can be retried after a failure. Callers must serialise the calls for one chunk. A chunk's `table`
 * holds its block checksums. `faultPoint` names a step at which tests can inject a fault.
 */
export class SharedFiles {
  readonly #chunks: string;
  readonly #shared: string;
  readonly #chunksSync: DirectorySync;
  readonly #sharedSync: DirectorySync;
  readonly #space: SpareSpace;
  /** `shared/` is created for the first clone, so that a store on a full disk still opens. */
  #hasDirectory = false;

  constructor(path: string, space: SpareSpace) {
    this.#chunks = join(path, 'chunks');
    this.#shared = join(path, 'shared');
    this.#chunksSync = new DirectorySync(this.#chunks);
    this.#sharedSync = new DirectorySync(this.#shared);
    this.#space = space;
  }

  chunkPath = (chunk: string): string => join(this.#chunks, chunk);
  linkPath = (chunk: string): string => join(this.#shared, chunk);

  /** The file that has the chunk's data. Errors: NoChunk. */
  async dataPath(chunk: string): Promise<string> {
    return (await this.#isStub(chunk)) ? this.linkPath(chunk) : this.chunkPath(chunk);
  }

  /** Turns the chunk into a shared chunk, or updates its stub if it already is one. */
  async writeStub(stored: StoredChunk): Promise<void> {
    const { chunk } = stored.state;
    if (!(await this.#isStub(chunk))) await this.#link(this.chunkPath(chunk), chunk);
    faultPoint('share.linked');
    await this.#putStub(stored);
  }

  /** Creates the chunk `clone` with the same data, unless it exists. */
  async clone(source: StoredChunk, clone: { chunk: string; version: number }): Promise<void> {
    if (!(await this.#isStub(source.state.chunk))) await this.writeStub(source);
    await this.#chunksSync.sync(); // invariant 1, also if an earlier attempt stopped before its sync
    if ((await this.#fileBytes(clone.chunk)) !== undefined) return;
    await this.#link(this.linkPath(source.state.chunk), clone.chunk);
    faultPoint('share.clone-linked');
    await this.#putStub({ state: { ...source.state, ...clone, sequence: 1 }, table: source.table, isDeleted: () => false });
  }

  /** Gives the chunk an ordinary file again: a copy, or the shared file itself if no other chunk uses it. Errors: NoSpace, DiskFailed. */
  async unshare(stored: StoredChunk): Promise<void> {
    const { chunk } = stored.state;
    if (await this.#isStub(chunk)) {
      const { nlink } = await withDiskError(stat(this.linkPath(chunk)));
      await this.#replace(stored, (path) => (nlink === 1 ? this.#takeOver(stored, path) : this.#copy(stored, path)));
      faultPoint('unshare.replaced');
    } else await this.#chunksSync.sync();
    await this.removeLink(chunk);
  }

  removeLink(chunk: string): Promise<void> {
    return withDiskError(rm(this.linkPath(chunk), { force: true }));
  }

  /** Removes temporary files and links without a stub. A crash leaves them, and so does an older version that deletes a chunk. Call it at startup. */
  async removeGarbage(isQuarantined: (chunk: string) => Promise<boolean>): Promise<void> {
    const names = await readdir(this.#shared).catch(() => []);
    if (names.length > 0) await this.#chunksSync.sync();
    for (const name of names) {
      const bytes = await this.#fileBytes(name);
      if (bytes === undefined ? !(await isQuarantined(name)) : bytes > STATE_BYTES) await this.removeLink(name);
    }
  }

  close(): void {
    this.#chunksSync.close();
    this.#sharedSync.close();
  }

  async #isStub(chunk: string): Promise<boolean> {
    return (await fileBytesAt(this.chunkPath(chunk))) <= STATE_BYTES;
  }

  #fileBytes(chunk: string): Promise<number | undefined> {
    return fileBytesAt(this.chunkPath(chunk)).catch(ignoreCodes('NoChunk'));
  }

  async #link(file: string, chunk: string): Promise<void> {
    if (!this.#hasDirectory) {
      await withDiskError(mkdir(this.#shared, { recursive: true }));
      await withFile(dirname(this.#shared), constants.O_RDONLY, fsync);
      this.#hasDirectory = true;
    }
    await this.removeLink(chunk);
    await withDiskError(link(file, this.linkPath(chunk)));
    await this.#sharedSync.sync();
  }

  #putStub(stored: StoredChunk): Promise<void> {
    return this.#replace(stored, (path) =>
      withFile(path, NEW_FILE, async (fd) => {
        await pwrite(fd, [encodeStub(stored.state, stored.table, crc)], 0);
        await fdatasync(fd);
      }),
    );
  }

  /** Atomically replaces the chunk's file with the one that `make` has created and synced. */
  async #replace({ state, isDeleted }: StoredChunk, make: (path: string) => Promise<void>): Promise<void> {
    const temporary = join(this.#shared, `${newId()}.new`);
    try {
      await make(temporary);
      faultPoint('share.replacing');
      if (isDeleted()) {
        await this.removeLink(state.chunk);
        throw new ChunkError('NoChunk', `chunk ${state.chunk} was deleted`);
      }
      renameSync(temporary, this.chunkPath(state.chunk));
    } catch (error) {
      await rm(temporary, { force: true }).catch(() => {}); // report the first error
      throw error instanceof ChunkError ? error : toDiskError(error, `replace the file of chunk ${state.chunk}`);
    }
    await this.#chunksSync.sync();
  }

  /** Copies the shared file, skipping blocks of zeros. Checksums are copied, not recomputed, so a damaged block is still detected. */
  #copy(stored: StoredChunk, path: string): Promise<void> {
    const { state, table } = stored;
    const ranges = differingRanges(new Uint32Array(table.length), table, COPY_BLOCKS);
    const dataOffset = randomDataOffset(state.capacityBytes);
    const copy = async (from: number, to: number): Promise<void> => {
      const buffer = Buffer.alloc(COPY_BLOCKS * RANDOM_BLOCK_BYTES);
      for (const { block, count } of ranges) {
        const at = dataOffset + block * RANDOM_BLOCK_BYTES;
        const read = await pread(from, buffer.subarray(0, count * RANDOM_BLOCK_BYTES), at);
        await pwrite(to, [buffer.subarray(0, read)], at);
      }
      for (const slot of [0, 1]) await writeRegion(to, stored, slot);
      await fdatasync(to);
    };
    const bytes = dataOffset + ranges.reduce((sum, { count }) => sum + count, 0) * RANDOM_BLOCK_BYTES;
    return this.#space.reserving(bytes, () =>
      withFile(this.linkPath(state.chunk), constants.O_RDONLY, (from) => withFile(path, NEW_FILE, (to) => copy(from, to))),
    );
  }

  /** Reuses the shared file for its last user. Rewrites its two headers in turn, so that after a crash one still has the stub's checksum table. */
  async #takeOver(stored: StoredChunk, path: string): Promise<void> {
    const shared = this.linkPath(stored.state.chunk);
    await this.#sharedSync.sync(); // the links of other chunks must not come back after a power failure
    await withFile(shared, constants.O_RDWR, async (fd) => {
      const { turn: inUse } = await findTable(fd, { ...stored.state, tableCrc: crc(encodeChecksums(stored.table)) });
      for (const slot of [1 - inUse, inUse]) {
        await writeRegion(fd, stored, slot);
        await fdatasync(fd);
        faultPoint('unshare.region-written');
      }
    });
    await link(shared, path);
  }
}

/** Writes one of the file's two headers (regions). The current checkpoint's header gets its sequence number, and the other the previous one. */
function writeRegion(fd: number, { state, table }: StoredChunk, slot: number): Promise<void> {
  const sequence = state.sequence % 2 === slot ? state.sequence : state.sequence - 1;
  return pwrite(fd, [encodeRegion({ ...state, sequence }, table, crc)], regionOffset(state.capacityBytes, slot));
}

function withDiskError<T>(call: Promise<T>): Promise<T> {
  return call.catch((error) => {
    throw toDiskError(error, 'share a chunk file');
  });
}
