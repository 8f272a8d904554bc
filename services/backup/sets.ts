/** Lists, reads, starts, finishes and deletes the sets in a backup store. A set is one backup of the cluster; `set` is its id. */

import { buffer } from 'node:stream/consumers';
import { z } from 'zod';
import { ignoreCodes } from '../base/errors.ts';
import type { BackupStore } from './contract.ts';
import { FORMAT, isLeftOut, type Manifest, manifestSchema } from './core/manifest.ts';
import { begunFile, CHUNKS, isSetName, manifestFile, OWNER_FILE, type SetState, setPrefix, setsToRemove } from './core/sets.ts';
import { BackupError } from './errors.ts';
import { readIndex } from './indexes.ts';

const ownerSchema = z.object({ format: z.literal(FORMAT), cluster: z.string(), storage: z.string() });
/** The owner of a store's backups: the cluster's name and the id of its storage. A restored cluster gets a new storage id. */
export type Owner = Omit<z.output<typeof ownerSchema>, 'format'>;

const begunSchema = z.object({ begunAt: z.iso.datetime() });
export type Begun = z.output<typeof begunSchema>;

/** Undefined if the file does not exist. Errors: BadStore, if its contents are not valid. */
export async function readJson<S extends z.ZodType>(store: BackupStore, name: string, schema: S): Promise<z.output<S> | undefined> {
  const text = await buffer(store.get(name)).then(String, ignoreCodes('NotStored'));
  if (text === undefined) return undefined;
  try {
    return schema.parse(JSON.parse(text));
  } catch (cause) {
    const why =
      cause instanceof z.ZodError
        ? cause.issues.map(({ path, message }) => `${path.join('.')} ${message}`).join('; ')
        : 'it is not valid JSON';
    throw new BackupError('BadStore', `${name} is not valid: ${why}`, { cause });
  }
}

export async function writeJson(store: BackupStore, name: string, value: unknown): Promise<void> {
  async function* text(): AsyncIterable<Uint8Array> {
    yield Buffer.from(`${JSON.stringify(value, undefined, 2)}\n`);
  }
  await store.put(name, text());
}

/** The database's WAL archive may share the store. */
const ARCHIVE = 'archive/';

/** Makes this cluster the owner of the store, if it has no owner or if `takeOver` is set. Errors: BadStore. */
export async function claimStore(store: BackupStore, owner: Owner, takeOver = false): Promise<void> {
  const found = await readJson(store, OWNER_FILE, ownerSchema);
  if (!found) {
    for await (const { name } of store.list(''))
      if (!name.startsWith(ARCHIVE))
        throw new BackupError(
          'BadStore',
          `${store.location} already contains other files, such as ${name}. Use an empty location, or one with backups`,
        );
  } else {
    if (found.cluster === owner.cluster && found.storage === owner.storage) return;
    if (!takeOver) {
      const whose = found.cluster === owner.cluster ? 'another cluster of this name' : `the cluster ${found.cluster}`;
      const hint =
        'Use another location. If that cluster no longer exists, for example because this one was restored from it, use --take-over';
      throw new BackupError('BadStore', `${store.location} contains backups of ${whose}. ${hint}`);
    }
  }
  await writeJson(store, OWNER_FILE, { format: FORMAT, ...owner });
}

/** Throws BadStore if the store contains no backups. */
export async function assertStore(store: BackupStore): Promise<void> {
  if (!(await readJson(store, OWNER_FILE, ownerSchema))) throw new BackupError('BadStore', `${store.location} contains no backups`);
}

/** Names of all sets, finished or not, the oldest first. */
async function setNames(store: BackupStore): Promise<string[]> {
  const names = new Set<string>();
  for await (const { name } of store.list('sets/')) names.add(name.split('/')[1]!);
  return [...names].filter(isSetName).sort();
}

export interface FoundSet {
  set: string;
  /** Undefined if the set is unfinished. */
  manifest: Manifest | undefined;
}

export async function findSets(store: BackupStore): Promise<FoundSet[]> {
  const found: FoundSet[] = [];
  for (const set of await setNames(store)) found.push({ set, manifest: await readManifest(store, set) });
  return found;
}

export function readManifest(store: BackupStore, set: string): Promise<Manifest | undefined> {
  return readJson(store, manifestFile(set), manifestSchema);
}

export const readBegun = (store: BackupStore, set: string): Promise<Begun | undefined> => readJson(store, begunFile(set), begunSchema);

/** Writes the manifest first, which completes the set. Then deletes the records that only the running backup needed. */
export async function finishSet(store: BackupStore, manifest: Manifest): Promise<void> {
  await writeJson(store, manifestFile(manifest.set), manifest);
  const partRecords: string[] = [];
  for await (const { name } of store.list(`${setPrefix(manifest.set)}parts/`)) partRecords.push(name);
  for (const name of partRecords) await store.remove(name);
  await store.remove(begunFile(manifest.set));
}

/** Deletes the manifest first, so that a partly deleted set counts as unfinished. */
export async function removeSet(store: BackupStore, set: string): Promise<void> {
  await store.remove(manifestFile(set));
  const names: string[] = [];
  for await (const { name } of store.list(setPrefix(set))) names.push(name);
  for (const name of names) await store.remove(name);
}

/** Only a finished set can have the contents of all of Pangu's files. */
const stateOf = ({ set, manifest }: FoundSet): SetState => {
  const files = manifest?.parts.files;
  return { set, finished: manifest !== undefined, hasAllFiles: files !== undefined && !isLeftOut(files) && files.missing === 0 };
};

/** Deletes the oldest sets, then all unreferenced chunks. Nobody else may write to the store meanwhile. @returns the deleted sets */
export async function removeOldSets(store: BackupStore, keep: number, onFile: () => void = () => {}): Promise<string[]> {
  const removed = setsToRemove((await findSets(store)).map(stateOf), keep);
  for (const set of removed) await removeSet(store, set);
  await removeUnreferencedChunks(store, onFile);
  return removed;
}

async function removeUnreferencedChunks(store: BackupStore, onFile: () => void): Promise<void> {
  const referenced = new Set<string>();
  for (const { manifest } of await findSets(store)) {
    if (!manifest || isLeftOut(manifest.parts.files)) continue;
    for (const file of manifest.parts.files.indexes) for await (const { object } of readIndex(store, file)) referenced.add(object);
  }
  const unreferenced: string[] = [];
  for await (const { name } of store.list(CHUNKS)) if (!referenced.has(name)) unreferenced.push(name);
  for (const name of unreferenced) {
    await store.remove(name);
    onFile();
  }
}
