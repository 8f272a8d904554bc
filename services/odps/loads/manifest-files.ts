/** Reads and writes manifests. Small loads that are prepared together share one file, in which each has an `entry`. */

import { ignoreCodes } from '../../base/errors.ts';
import { newId } from '../../base/ids.ts';
import { memoize } from '../../base/memoize.ts';
import type { LoadedTable, SharedManifest } from '../../fuxi/tables-contract.ts';
import type { PanguClient } from '../../pangu/contract.ts';
import { draftPath, type LoadManifest, type Manifest, manifestPath } from './manifest.ts';
import { inCurrentForm } from './released-manifest.ts';

type ManifestLocation = Pick<LoadedTable, 'directory' | 'entry'>;

const writeJson = async (pangu: PanguClient, path: string, content: unknown): Promise<void> =>
  void (await pangu.writeFile(path, JSON.stringify(content), { parents: true }));

const readJson = async (pangu: PanguClient, path: string): Promise<object> => JSON.parse(String(await pangu.readFile(path)));

const entryOf = (content: object, entry: number | undefined): object => (entry === undefined ? content : (content as object[])[entry]!);

/** Errors: ENOENT. */
export async function readManifest<Kind extends Manifest>(pangu: PanguClient, { directory, entry }: ManifestLocation): Promise<Kind> {
  return inCurrentForm(entryOf(await readJson(pangu, manifestPath(directory)), entry));
}

/** Returns a function that reads each file once. A manifest is undefined if it is gone, as it is after the commit. */
export function createManifestReader(pangu: PanguClient): (location: ManifestLocation) => Promise<Manifest | undefined> {
  const read = memoize((directory: string) => readJson(pangu, manifestPath(directory)).catch(ignoreCodes('ENOENT')));
  return async ({ directory, entry }) => {
    const content = await read(directory);
    return content && inCurrentForm<Manifest>(entryOf(content, entry));
  };
}

/** Calls for entries of the same file must not overlap. */
export async function writeManifest(pangu: PanguClient, { directory, entry }: ManifestLocation, manifest: Manifest): Promise<void> {
  const path = manifestPath(directory);
  if (entry === undefined) return writeJson(pangu, path, manifest);
  const entries = (await readJson(pangu, path).catch(ignoreCodes('ENOENT'))) as object[] | undefined;
  if (entries) await writeJson(pangu, path, entries.with(entry, manifest));
}

/** For a directory that all attempts of an activity share. One that has timed out may still be writing. */
export async function writeManifestAtomically(pangu: PanguClient, directory: string, manifest: Manifest): Promise<void> {
  const temporary = `${directory}/${newId('draft')}`;
  await pangu.writeFile(temporary, JSON.stringify(manifest));
  await pangu.rename(temporary, manifestPath(directory));
}

export const readDraft = async <Draft extends LoadManifest>(pangu: PanguClient, directory: string): Promise<Draft> =>
  inCurrentForm(await readJson(pangu, draftPath(directory)));

export const writeDraft = (pangu: PanguClient, directory: string, draft: LoadManifest): Promise<void> =>
  writeJson(pangu, draftPath(directory), draft);

export function createSharedManifest(pangu: PanguClient, directory: string): SharedManifest {
  const entries: unknown[] = [];
  return {
    add: (manifest) => ({ directory, entry: entries.push(manifest) - 1 }),
    async write() {
      if (entries.length > 0) await writeJson(pangu, manifestPath(directory), entries);
    },
  };
}
