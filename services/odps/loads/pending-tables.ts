/** The manifests of tasks that stage several tables. They also say how the later tasks of the job see these tables. */
import { GenerationCache } from '../../base/generation-cache.ts';
import { newId } from '../../base/ids.ts';
import type { PanguClient } from '../../pangu/contract.ts';
import type { TableFile } from '../core/stored-table.ts';
import { manifestPath, type PendingTable, type SchemaManifest } from './manifest.ts';

const MANIFESTS_CACHED = 2;

/** The tables of the manifests in these directories, by name. */
export type PendingTables = (directories: readonly string[]) => Promise<Map<string, PendingTable>>;

export const withoutStatistics = (files: readonly TableFile[]): TableFile[] => files.map((file) => ({ ...file, ranges: null }));

export const readSchemaManifest = async (pangu: PanguClient, directory: string): Promise<SchemaManifest> =>
  JSON.parse(String(await pangu.readFile(manifestPath(directory))));

export async function writeManifest(pangu: PanguClient, directory: string, manifest: SchemaManifest): Promise<void> {
  // A call that has timed out may still be running.
  const draft = `${directory}/${newId('draft')}`;
  await pangu.writeFile(draft, JSON.stringify(manifest));
  await pangu.rename(draft, manifestPath(directory));
}

export function createPendingTables(pangu: PanguClient): PendingTables {
  const cached = new GenerationCache<PendingTable[]>(MANIFESTS_CACHED);
  const read = async (directory: string): Promise<PendingTable[]> => (await readSchemaManifest(pangu, directory)).pending;
  return async (directories) => {
    const all = await Promise.all(directories.map((directory) => cached.orCompute(directory, () => read(directory))));
    return new Map(all.flat().map((table) => [table.name, table]));
  };
}
