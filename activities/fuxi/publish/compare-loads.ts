import { storedPathsOf } from '../../../services/base/deletion-vectors.ts';
import { inParallel } from '../../../services/base/in-parallel.ts';
import type { TaskTable } from '../../../services/fuxi/core/plan/planned-job.ts';
import type { TableDestination } from '../../../services/fuxi/tables-contract.ts';
import type { UnchangedLoad } from '../../../services/lineage/publish-contract.ts';
import { findColumn } from '../../../services/odps/core/table-columns.ts';
import type { PanguClient } from '../../../services/pangu/contract.ts';
import { withHeartbeats } from '../../heartbeats.ts';
import { asJobFailure } from '../failures.ts';
import { hashOf } from '../hash.ts';
import { LOCATE_CONCURRENCY } from '../inputs/find-input.ts';
import { findTaskTable } from '../inputs/find-tables.ts';
import { hasReplicas } from '../inputs/has-replicas.ts';
import { contentHashOf, tableFiles } from '../inputs/output-files.ts';
import type { FuxiServices } from '../services.ts';

export interface ComparedLoad {
  task: string;
  /** A hash of the destination, the task's files and the defaults that the rows get. Absent if these don't determine the result. */
  content?: string;
  /** For a mirror's copy: its table in the database, which is its only input. */
  source?: string;
  /** Set if the destination has these rows already. */
  unchanged?: UnchangedLoad | undefined;
}

interface Load {
  table: TaskTable;
  destination: TableDestination;
}

/**
 * The activity that finds the loads that would change nothing. Leaving them out keeps the versions of their tables, so the jobs that read these stay
 * fresh. Idempotent. Failures: StorageFailed, KeptOutputLost.
 */
export function createCompareLoads(services: Pick<FuxiServices, 'pangu' | 'findUnchangedLoad' | 'sql' | 'sqlTables'>) {
  const { pangu, findUnchangedLoad, sql, sqlTables } = services;

  /** The defaults of the columns that the rows lack. Undefined if one of them, such as `now()`, may give another value each time. */
  async function usedDefaults(runId: string, { table, destination }: Load): Promise<[column: string, value: string][] | undefined> {
    const target = await sqlTables.read(destination.table);
    const defaults = Object.entries(target && 'defaults' in target ? target.defaults : {});
    if (defaults.length === 0) return [];
    const { columns } = (await findTaskTable(services, runId, table)).reading;
    const used = defaults.filter(([name]) => !findColumn(columns, name));
    return (await sql.isRepeatable(used.map(([, value]) => `select ${value}`))) ? used : undefined;
  }

  async function compare(runId: string, { table, destination }: Load): Promise<ComparedLoad> {
    const { task } = table;
    if (destination.supersedes || (destination.append && destination.batch === undefined)) return { task };
    const filesHash = contentHashOf(await tableFiles(pangu, runId, table));
    const defaults = await usedDefaults(runId, { table, destination });
    if (filesHash === undefined || !defaults) return { task };
    const content = hashOf([destination, filesHash, defaults]);
    const found = await findUnchangedLoad(content);
    if (!found || !(await haveReplicas(pangu, found.paths.flatMap(storedPathsOf)))) return { task, content };
    return { task, content, unchanged: { output: found.output, version: found.version } };
  }

  return ({ runId, loads }: { runId: string; loads: Load[] }): Promise<ComparedLoad[]> =>
    withHeartbeats(() => Promise.all(loads.map((load) => compare(runId, load)))).catch((error) => {
      throw asJobFailure(error, 'comparing tables');
    });
}

/** Whether every chunk of these files has a replica. If not, the load is repeated, which repairs the table. */
async function haveReplicas(pangu: PanguClient, paths: readonly string[]): Promise<boolean> {
  let isIntact = true;
  const check = async (path: string): Promise<void> => {
    if (!(await hasReplicas(pangu, path))) isIntact = false;
  };
  await inParallel(paths, LOCATE_CONCURRENCY, check);
  return isIntact;
}
