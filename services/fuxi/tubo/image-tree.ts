/**
 * Extracts the layers of a container image into one directory, later ones over earlier ones. A root file system is full of absolute symlinks, so they
 * can't be rejected as in Dayu's packages. Instead each path is resolved as if chrooted into that directory, so it never escapes.
 */

import { createReadStream } from 'node:fs';
import { chmod, lchown, link, lstat, mkdir, open, readdir, readlink, rm, symlink, writeFile } from 'node:fs/promises';
import { basename, dirname, join, posix } from 'node:path';
import { Readable } from 'node:stream';
import { Parser, type ReadEntry } from 'tar';
import { assertScratchSpace } from '../../base/measure-disk.ts';
import { decompress } from '../../datasets/files/decompress.ts';
import { modeInImage, whiteoutOf } from '../core/node/image-layer.ts';
import { makeReadableDirectory } from '../files/local-files.ts';

/** Machine learning images have around 100,000 files and 10 GiB. Much larger ones are a mistake, or meant to fill the disk. */
export const IMAGE_LIMITS = { entries: 1_000_000, bytes: 32 * 2 ** 30 };
/** Extraction mostly waits for system calls, so up to `SMALL_FILES` files of at most `SMALL_BYTES` are written concurrently. */
const [SMALL_BYTES, SMALL_FILES] = [2 ** 20, 16];
/** Maximum number of symlinks followed in one path, as in Linux. */
const LINKS_MAX = 40;
const ZSTD_MAGIC = 0xfd2fb528;
/** The result of each read is held in memory, and can be 32,000 times as long. */
const ZSTD_READ_BYTES = 8 * 1024;

export interface TreeOptions {
  /** Preserves owners and all mode bits, as a full system needs. Requires root. @default false: every user can read everything */
  keepsOwners?: boolean;
}

export class ImageTree {
  readonly #root: string;
  readonly #limits: typeof IMAGE_LIMITS;
  readonly #keepsOwners: boolean;
  #entries = 0;
  #bytes = 0;
  /** Paths written by the current layer. All other files come from earlier layers. */
  #layerPaths = new Set<string>();
  /** The last entry's directory, as `named` in the tar and as a `path` on the host. Cached, because consecutive entries usually share it. */
  #lastDirectory: { named: string; path: string } | undefined;

  /** Small files that are being written, by path. */
  readonly #writing = new Map<string, Promise<void>>();

  constructor(root: string, limits = IMAGE_LIMITS, { keepsOwners = false }: TreeOptions = {}) {
    this.#root = root;
    this.#limits = limits;
    this.#keepsOwners = keepsOwners;
  }

  /** Extracts one layer: a tar file, which may be compressed with gzip or zstd. */
  async add(file: string): Promise<void> {
    this.#layerPaths = new Set();
    this.#lastDirectory = undefined;
    const stream = await openTar(file);
    let written = Promise.resolve();
    await new Promise<void>((resolve, reject) => {
      const fail = (error: unknown): void => {
        stream.destroy();
        reject(error);
      };
      // No limit on the ratio, because zeros compress by more than 1,000 to 1. `#write` limits the total size.
      const parser = new Parser({ strict: true, maxDecompressionRatio: Number.POSITIVE_INFINITY });
      parser.on('entry', (entry: ReadEntry) => {
        written = written.then(() => this.#write(entry));
        written.catch(fail);
      });
      parser.on('ignoredEntry', ({ type, path }: ReadEntry) => {
        if (type === 'SparseFile') fail(new Error(`${path} is stored as a sparse file; make the tar without --sparse`));
      });
      // The parser refuses an archive that has only its end marker, but builders write such a layer for a step that changes no file.
      let hasEndMarker = false;
      parser.on('eof', () => {
        hasEndMarker = true;
      });
      parser.on('error', (error) => (hasEndMarker && error.code === 'TAR_BAD_ARCHIVE' ? resolve() : fail(error)));
      parser.on('end', resolve);
      stream.on('error', fail);
      stream.pipe(parser as unknown as NodeJS.WritableStream);
    });
    await written;
    await this.#finishWrites();
  }

  /** Resolves a path inside the image to its path on the host, following symlinks within the image. */
  async resolve(name: string): Promise<string> {
    let inside: string[] = [];
    const next = name.split('/');
    for (let links = 0; next.length > 0; ) {
      const segment = next.shift()!;
      if (segment === '' || segment === '.') continue;
      if (segment === '..') {
        inside.pop();
        continue;
      }
      const target = await readlink(join(this.#root, ...inside, segment)).catch(() => undefined);
      if (target === undefined) inside.push(segment);
      else {
        if (++links > LINKS_MAX) throw new Error(`${name} has too many links`);
        if (target.startsWith('/')) inside = [];
        next.unshift(...target.split('/'));
      }
    }
    return join(this.#root, ...inside);
  }

  /** Ensures that `name` is a real directory, replacing any file or symlink. */
  async makeDirectory(name: string, mode: number): Promise<void> {
    const path = await this.#prepareEntryPath(name);
    if (!(await lstat(path).catch(() => undefined))?.isDirectory()) {
      await remove(path);
      await mkdir(path);
    }
    await chmod(path, mode);
  }

  /** Creates an empty file, unless a regular file exists. */
  async makeFile(name: string): Promise<void> {
    const path = await this.#prepareEntryPath(name);
    if ((await lstat(path).catch(() => undefined))?.isFile()) return;
    await remove(path);
    await writeFile(path, '', { flag: 'wx' });
  }

  /** Creates a symlink, replacing what has its name. */
  async makeLink(name: string, target: string): Promise<void> {
    await symlink(target, await this.#clearPath(name));
  }

  async #write(entry: ReadEntry): Promise<void> {
    const { type, size, linkpath = '' } = entry;
    const name = posix.join('/', entry.path);
    const whiteout = whiteoutOf(basename(name));
    this.#entries++;
    this.#bytes += size;
    if (this.#entries > this.#limits.entries) throw new Error(`it has more than ${this.#limits.entries} files`);
    if (this.#bytes > this.#limits.bytes) throw new Error(`its files have more than ${this.#limits.bytes} bytes`);
    assertScratchSpace(this.#root, size);
    const isDirectory = type === 'Directory' || type === 'GNUDumpDir';
    // A link in place of the root would lead all later entries out of the image.
    if (name === '/' && !isDirectory) throw new Error('its root is no directory');
    const isFile = type === 'File' || type === 'OldFile' || type === 'ContiguousFile';
    if (isFile && !whiteout) return this.#writeFile(await this.#prepareEntryPath(name), entry);
    await this.#finishWrites();
    if (whiteout)
      await this.#applyWhiteout(dirname(await this.#prepareEntryPath(name)), whiteout.kind === 'one' ? whiteout.name : undefined);
    else if (isDirectory) {
      if (name !== '/') {
        await this.makeDirectory(name, this.#modeOf(entry));
        await this.#setOwner(await this.#prepareEntryPath(name), entry);
      }
    } else if (type === 'SymbolicLink') {
      const path = await this.#clearPath(name);
      await symlink(linkpath, path);
      await this.#setOwner(path, entry);
    } else if (type === 'Link') await link(await this.#prepareEntryPath(posix.join('/', linkpath)), await this.#clearPath(name));
    // Devices and FIFOs are skipped: the program gets the node's /dev.
    entry.resume();
  }

  async #writeFile(path: string, entry: ReadEntry): Promise<void> {
    if (this.#writing.size === SMALL_FILES || this.#writing.has(path)) await this.#finishWrites();
    if (entry.size > SMALL_BYTES) return this.#writeWhole(path, entry, entry as AsyncIterable<Buffer>);
    const written = this.#writeWhole(path, entry, await entry.concat());
    written.catch(() => {}); // `#finishWrites` reports the error
    this.#writing.set(path, written);
  }

  async #writeWhole(path: string, entry: ReadEntry, content: Buffer | AsyncIterable<Buffer>): Promise<void> {
    await remove(path);
    await using handle = await open(path, 'wx');

    await writeFile(handle, content);
    // Set the owner first, because chown clears the setuid bit.
    await this.#setOwner(path, entry);
    await handle.chmod(this.#modeOf(entry));
    // Keep the mtime, because Python uses a .pyc file only if its source's mtime is unchanged. A future one would keep the image cached.
    if (entry.mtime && entry.mtime.getTime() < Date.now()) await handle.utimes(entry.mtime, entry.mtime);
  }

  #modeOf({ mode = 0o755 }: ReadEntry): number {
    return this.#keepsOwners ? mode & 0o7777 : modeInImage(mode);
  }

  async #setOwner(path: string, { uid = 0, gid = 0 }: ReadEntry): Promise<void> {
    if (this.#keepsOwners) await lchown(path, uid, gid);
  }

  async #finishWrites(): Promise<void> {
    const ended = await Promise.allSettled(this.#writing.values());
    this.#writing.clear();
    for (const end of ended) if (end.status === 'rejected') throw end.reason;
  }

  /** Returns the host path for an entry, creating its parent directories. Only the last component can still be a symlink. */
  async #prepareEntryPath(name: string): Promise<string> {
    const named = dirname(name);
    if (this.#lastDirectory?.named !== named) {
      const path = await this.resolve(named);
      makeReadableDirectory(path);
      for (let above = path; above !== this.#root; above = dirname(above)) this.#layerPaths.add(above);
      this.#lastDirectory = { named, path };
    }
    const path = join(this.#lastDirectory.path, basename(name));
    this.#layerPaths.add(path);
    return path;
  }

  async #clearPath(name: string): Promise<string> {
    const path = await this.#prepareEntryPath(name);
    await remove(path);
    return path;
  }

  /** Applies a whiteout: removes what earlier layers wrote in a directory, either everything or only the entry `only`. */
  async #applyWhiteout(directory: string, only?: string): Promise<void> {
    for (const found of await readdir(directory, { withFileTypes: true })) {
      if (only !== undefined && found.name !== only) continue;
      const path = join(directory, found.name);
      if (!this.#layerPaths.has(path)) await remove(path);
      else if (found.isDirectory()) await this.#applyWhiteout(path);
    }
  }
}

const remove = (path: string): Promise<void> => rm(path, { recursive: true, force: true });

/** The parser of tar decompresses gzip itself, but zstd only on newer versions of Node. */
async function openTar(file: string): Promise<Readable> {
  const handle = await open(file);
  const { buffer } = await handle.read(Buffer.alloc(4), 0, 4, 0).finally(() => handle.close());
  if (buffer.readUInt32LE() !== ZSTD_MAGIC) return createReadStream(file);
  return Readable.from(decompress(createReadStream(file, { highWaterMark: ZSTD_READ_BYTES }), 'zstd'), { objectMode: false });
}
