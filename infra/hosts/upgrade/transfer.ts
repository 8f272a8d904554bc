/** Copies a release from one host to another. Every file is checked against its SHA-256, and those that the host already has are linked. */

import { createHash } from 'node:crypto';
import { createReadStream, existsSync, linkSync } from 'node:fs';
import { chmod, mkdir, open, readlink, rm, symlink } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { z } from 'zod';
import { inParallelUntilFailure } from '../../../services/base/in-parallel.ts';
import { publishCopy } from '../programs.ts';
import { FileHashes } from './file-hashes.ts';
import { filesBelow } from './installation.ts';

const PIECE_BYTES = 1_048_576;
const FILES_AT_ONCE = 16;

const pathSchema = z.string().refine((path) => path.split('/').every((name) => !['', '.', '..'].includes(name)));
const manifestSchema = z.object({
  files: z.array(z.object({ path: pathSchema, sha256: z.string(), isProgram: z.boolean() })),
  links: z.array(z.object({ path: pathSchema, target: z.string() })),
});
type Manifest = z.infer<typeof manifestSchema>;
type Entry = Manifest['files'][number];

/** Reads a piece of the manifest, or of the file with this index in it. */
export type ReadPiece = (at: { file?: number | undefined; offset: number }) => Promise<{ body: { isLast: boolean }; attachment: Buffer }>;

export async function openCopy(copy: string): Promise<ReadPiece> {
  const manifest: Manifest = { files: [], links: [] };
  const hashes = new FileHashes(copy);
  await inParallelUntilFailure(filesBelow(copy), FILES_AT_ONCE, async (file) => {
    const path = file.slice(copy.length + 1);
    const contents = await hashes.of(path);
    if (contents) manifest.files.push({ path, ...contents });
    else manifest.links.push({ path, target: await readlink(file) });
  });
  await hashes.save();
  // The indexes must stay the same if the agent restarts during a transfer.
  for (const list of [manifest.files, manifest.links]) list.sort((a, b) => (a.path < b.path ? -1 : 1));
  const text = Buffer.from(JSON.stringify(manifest));
  const readFilePiece = async (index: number, start: number): Promise<Buffer> => {
    const entry = manifest.files[index];
    if (!entry) throw new Error(`the manifest has no file ${index}`);
    return Buffer.concat(await createReadStream(join(copy, entry.path), { start, end: start + PIECE_BYTES - 1 }).toArray());
  };
  return async ({ file, offset }) => {
    const attachment = file === undefined ? text.subarray(offset, offset + PIECE_BYTES) : await readFilePiece(file, offset);
    return { body: { isLast: attachment.length < PIECE_BYTES }, attachment };
  };
}

/** `similar` is the copy that the host runs. Only one call at a time may fetch a `copy`. */
export async function fetchCopy(read: ReadPiece, copy: string, similar: string): Promise<void> {
  const pieces: Buffer[] = [];
  for await (const piece of piecesOf(read)) pieces.push(piece);
  const { files, links } = manifestSchema.parse(JSON.parse(Buffer.concat(pieces).toString()));
  const staging = `${copy}.partial`;
  await rm(staging, { recursive: true, force: true });
  const [present, arrived] = [new FileHashes(similar), new FileHashes(staging)];
  try {
    for (const directory of new Set([...files, ...links].map(({ path }) => dirname(join(staging, path)))))
      await makePublicDirectory(directory);
    await inParallelUntilFailure([...files.entries()], FILES_AT_ONCE, async ([index, entry]) => {
      const [own, target] = [join(similar, entry.path), join(staging, entry.path)];
      const contents = await present.of(entry.path).catch(() => undefined);
      if (contents?.sha256 === entry.sha256 && contents.isProgram === entry.isProgram) linkSync(own, target);
      else await download(piecesOf(read, index), entry, target);
      arrived.add(entry.path, entry.sha256);
    });
    await Promise.all([present.save(), arrived.save()]);
    // Links come last, so that no file is written through one.
    for (const { path, target } of links) await symlink(target, join(staging, path));
    await publishCopy(staging, copy);
  } finally {
    await rm(staging, { recursive: true, force: true });
  }
}

async function download(pieces: AsyncIterable<Buffer>, { path, sha256, isProgram }: Entry, target: string): Promise<void> {
  const hash = createHash('sha256');
  const file = await open(target, 'wx');
  try {
    for await (const piece of pieces) {
      hash.update(piece);
      await file.appendFile(piece);
    }
    await file.chmod(isProgram ? 0o755 : 0o644);
  } finally {
    await file.close();
  }
  if (hash.digest('hex') !== sha256) throw new Error(`${path} arrived with a wrong checksum`);
}

async function* piecesOf(read: ReadPiece, file?: number): AsyncGenerator<Buffer> {
  for (let offset = 0; ; ) {
    const { body, attachment } = await read({ offset, ...(file === undefined ? {} : { file }) });
    yield attachment;
    if (body.isLast) return;
    offset += attachment.length;
  }
}

/** Sandboxed programs must be able to enter it, whatever the agent's umask. */
async function makePublicDirectory(directory: string): Promise<void> {
  if (existsSync(directory)) return;
  await makePublicDirectory(dirname(directory));
  await mkdir(directory);
  await chmod(directory, 0o755);
}
