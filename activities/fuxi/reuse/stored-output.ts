/** A task's large table is not kept if a SQL table has the same rows. A run that skips the task reads the present files of that table. */

import { mapInParallel } from '../../../services/base/in-parallel.ts';
import type { KeptTask } from '../../../services/fuxi/core/reuse/kept-outputs.ts';
import type { FoundLoad } from '../../../services/lineage/publish-contract.ts';
import { columnsHashOf } from '../hash.ts';
import { LOCATE_CONCURRENCY } from '../inputs/find-input.ts';
import { hasReplicas } from '../inputs/has-replicas.ts';
import { contentHashOf } from '../inputs/output-files.ts';
import type { FuxiServices } from '../services.ts';

type Services = Pick<FuxiServices, 'pangu' | 'findUnchangedLoad'>;

/** Finds a load whose table still has its rows. If a replica is missing, the load is repeated, which repairs the table. */
export async function findIntactLoad({ pangu, findUnchangedLoad }: Services, content: string): Promise<FoundLoad | undefined> {
  const found = await findUnchangedLoad(content);
  const intact = await mapInParallel(found?.paths ?? [], LOCATE_CONCURRENCY, (path) => hasReplicas(pangu, path));
  return intact.every(Boolean) ? found : undefined;
}

/** The kept task with the files of its SQL table. Undefined if that has other rows or columns now. */
export async function withStoredRows(services: Services, kept: KeptTask): Promise<KeptTask | undefined> {
  const { stored, outputs } = kept.files;
  if (!stored || outputs.length > 1) return undefined;
  const table = (await findIntactLoad(services, stored.content))?.table;
  if (!table || columnsHashOf(table) !== stored.columns) return undefined;
  const files = table.files.map(({ path, size }) => ({ path, size })).sort((a, b) => (a.path < b.path ? -1 : 1));
  const ownFiles = outputs[0]!.versions.flatMap((version, instance) => (version ? { instance, version } : []));
  const rowsVersion = kept.files.rowsVersion ?? contentHashOf(ownFiles);
  return { ...kept, files: { ...kept.files, rowsVersion, storedRows: { files, columns: table.columns } } };
}

/** A task that asks for an order can't take its rows from a SQL table that has got them in any order, even if its inputs have the same bytes. */
export const usableRuns = (kept: readonly KeptTask[], { keepsOrder }: { keepsOrder: boolean | undefined }): KeptTask[] =>
  kept.filter(({ files }) => !(keepsOrder && files.stored));
