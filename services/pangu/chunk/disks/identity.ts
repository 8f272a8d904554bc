import { readdir, readFile, realpath } from 'node:fs/promises';
import { isAbsolute, join, relative, resolve } from 'node:path';
import { z } from 'zod';
import { newId } from '../../../base/ids.ts';
import { replaceFile } from '../../../base/replace-file.ts';

/** The identity of a disk, stored in `disk.json` at its root. It lets a disk be recognised when mounted at another path, and refused by another node. */
const identitySchema = z.object({ id: z.string().min(1), node: z.string(), cluster: z.string() });
export type DiskIdentity = z.infer<typeof identitySchema>;

export const IDENTITY_FILE = 'disk.json';

/** Returns undefined if the disk has no identity file. An unreadable file is an error: the disk may belong to another node. */
export async function readIdentity(path: string): Promise<DiskIdentity | undefined> {
  const text = await readFile(join(path, IDENTITY_FILE), 'utf8').catch(nothingIfMissing);
  return text === undefined ? undefined : identitySchema.parse(JSON.parse(text));
}

export async function makeIdentity(path: string, owner: { node: string; cluster: string }): Promise<DiskIdentity> {
  const identity = { id: newId('d'), ...owner };
  await replaceFile(join(path, IDENTITY_FILE), `${JSON.stringify(identity)}\n`, { mode: 0o640 });
  return identity;
}

/**
 * The disks that a chunk server has had, in `disks.json` in its own directory. This distinguishes a disk that is not mounted from a new one. To
 * remove a disk permanently, delete its entry. Paths inside the server's own directory are stored relative to it, so the directory can be moved
 * or copied as a whole.
 */
const knownDisksSchema = z.array(z.object({ id: z.string(), path: z.string() }));
export type KnownDisks = z.infer<typeof knownDisksSchema>;
export const KNOWN_DISKS_FILE = 'disks.json';

export async function readKnownDisks(dataDir: string): Promise<KnownDisks> {
  const text = await readFile(join(dataDir, KNOWN_DISKS_FILE), 'utf8').catch(nothingIfMissing);
  const written = text === undefined ? [] : knownDisksSchema.parse(JSON.parse(text));
  const serverDir = await realpath(dataDir).catch(() => resolve(dataDir));
  return Promise.all(
    written.map(async ({ id, path }) => ({ id, path: (await findRelocated(serverDir, id, path)) ?? resolve(serverDir, path) })),
  );
}

/** Finds a disk in a server directory that was moved or copied. Older versions stored absolute paths, which point to the old location. */
async function findRelocated(serverDir: string, id: string, path: string): Promise<string | undefined> {
  if (!isAbsolute(path) || isInside(serverDir, path)) return undefined;
  const names = await readdir(serverDir, { withFileTypes: true }).catch(() => []);
  for (const candidate of [serverDir, ...names.filter((entry) => entry.isDirectory()).map(({ name }) => join(serverDir, name))]) {
    const identity = await readIdentity(candidate).catch(() => undefined);
    if (identity?.id === id) return candidate;
  }
  return undefined;
}

const isInside = (directory: string, path: string): boolean => {
  const relativePath = relative(directory, path);
  return relativePath === '' || !(relativePath.startsWith('..') || isAbsolute(relativePath));
};

export async function writeKnownDisks(dataDir: string, record: KnownDisks): Promise<void> {
  const serverDir = await realpath(dataDir);
  const written = record.map(({ id, path }) => ({ id, path: isInside(serverDir, path) ? relative(serverDir, path) || '.' : path }));
  await replaceFile(join(dataDir, KNOWN_DISKS_FILE), `${JSON.stringify(written, undefined, 2)}\n`, { mode: 0o640 });
}

function nothingIfMissing(error: NodeJS.ErrnoException): undefined {
  if (error.code === 'ENOENT' || error.code === 'ENOTDIR') return undefined;
  throw error;
}
