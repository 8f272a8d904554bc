/**
 * Makes a reproducible `.tgz`: the same content gives the same bytes on any host. Entries are sorted by name and have no owners, and no times
 * but those given. Modes say only whether a file is executable, and the gzip header names no operating system.
 */
import { createHash } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { createGzip } from 'node:zlib';
import { Header, Pax } from 'tar';
import type { FoundEntry } from './walk.ts';

export interface Archive {
  archive: Buffer;
  /** SHA-256 of the archive, in hex. */
  digest: string;
}

const BLOCK = 512;
/** The byte of the gzip header that names the operating system; 255 is "unknown". */
const GZIP_OS_BYTE = 9;

/** Contents to archive instead of the files on disk, by path. */
export type ReplacedFiles = Readonly<Record<string, Buffer>>;

/** `entries`: paths below `directory`, each directory before its content. */
export async function makeArchive(directory: string, entries: readonly FoundEntry[], replaced: ReplacedFiles = {}): Promise<Archive> {
  const gzip = Readable.from(tarBlocks(directory, entries, replaced)).pipe(createGzip({ level: 9 }));
  const pieces: Buffer[] = [];
  for await (const piece of gzip) pieces.push(piece as Buffer);
  const archive = Buffer.concat(pieces);
  archive[GZIP_OS_BYTE] = 255;
  return { archive, digest: createHash('sha256').update(archive).digest('hex') };
}

async function* tarBlocks(directory: string, entries: readonly FoundEntry[], replaced: ReplacedFiles): AsyncGenerator<Buffer> {
  for (const { path, kind, target, executable, mtime } of entries) {
    const content = kind === 'file' ? (replaced[path] ?? (await readFile(join(directory, path)))) : Buffer.alloc(0);
    const fields = {
      path: kind === 'directory' ? `${path}/` : path,
      mode: kind === 'file' && !executable ? 0o644 : 0o755,
      size: content.length,
      ...(mtime && { mtime }),
      type: kind === 'file' ? ('File' as const) : kind === 'directory' ? ('Directory' as const) : ('SymbolicLink' as const),
      ...(target === undefined ? {} : { linkpath: target }),
    };
    const header = new Header(fields);
    // Names that are too long for the tar header, or not ASCII, are stored in a Pax header before it.
    const tooLong = header.encode();
    if (tooLong) yield new Pax({ path: fields.path, size: fields.size, ...(target === undefined ? {} : { linkpath: target }) }).encode();
    yield header.block!;
    yield content;
    yield Buffer.alloc((BLOCK - (content.length % BLOCK)) % BLOCK);
  }
  yield Buffer.alloc(2 * BLOCK);
}
