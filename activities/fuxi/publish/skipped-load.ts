/** A skipped task whose file is still its SQL table's needs no load, and nothing has to be read to know that. */

import { ignoreCodes } from '../../../services/base/errors.ts';
import type { KeptFiles } from '../../../services/fuxi/core/reuse/kept-outputs.ts';
import { replacesAll } from '../../../services/fuxi/tables-contract.ts';
import type { ComparedLoad } from '../../../services/fuxi/writes-contract.ts';
import { rowsToLoad } from '../inputs/find-tables.ts';
import { contentHashOf } from '../inputs/output-files.ts';
import { readStored } from '../plan/store-plan.ts';
import type { FuxiServices } from '../services.ts';
import { compareMovedFiles } from './compare-loads.ts';
import type { TaskLoad } from './load-task-table.ts';

/** Undefined if the load must be prepared as any other. */
export async function compareSkippedLoad(services: FuxiServices, load: TaskLoad): Promise<ComparedLoad | undefined> {
  const { table, destination } = load;
  if (table.reused === undefined || load.isForced || load.upload || load.staged || !replacesAll(destination)) return undefined;
  const kept = await readStored<KeptFiles>(services.pangu, table.reused);
  const output = kept.outputs[table.position];
  if (!output?.after || kept.stored) return undefined;
  const target = await services.sqlTables.read(destination.table);
  if (!target || 'query' in target || target.files.length !== 1 || output.versions.length !== 1) return undefined;
  // A table takes over a file only if that has exactly its columns, so the load has nothing to note either.
  const version = (await services.pangu.stat(target.files[0]!.path).catch(ignoreCodes('ENOENT')))?.version;
  if (version === undefined || version !== output.versions[0]) return undefined;

  const filesHash = contentHashOf([{ instance: 0, version }])!;
  const compared = await compareMovedFiles(services, load, filesHash);
  if (!compared) return undefined;
  const rows = rowsToLoad({ files: [], reading: { columns: target.columns }, format: 'parquet', program: table.program });
  await services.sqlTables.confirmProgram(destination, rows, target.version);
  return compared;
}
