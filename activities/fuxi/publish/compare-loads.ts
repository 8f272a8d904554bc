import { isAppend, modeOf } from '../../../services/base/output-mode.ts';
import type { TaskTable } from '../../../services/fuxi/core/plan/planned-job.ts';
import type { TableDestination } from '../../../services/fuxi/tables-contract.ts';
import type { ComparedLoad } from '../../../services/fuxi/writes-contract.ts';
import type { FoundLoad } from '../../../services/lineage/publish-contract.ts';
import { findColumn } from '../../../services/odps/core/table-columns.ts';
import { jobTableName } from '../../../services/odps/core/table-name.ts';
import { withHeartbeats } from '../../heartbeats.ts';
import { asJobFailure } from '../failures.ts';
import { hashOf } from '../hash.ts';
import { findTaskTable } from '../inputs/find-tables.ts';
import { contentHashOf, keptRowsOf, tableFiles } from '../inputs/output-files.ts';
import { findIntactLoad } from '../reuse/stored-output.ts';
import type { FuxiServices } from '../services.ts';

interface Load {
  table: TaskTable;
  destination: TableDestination;
  /** The table may get the rows in another order. */
  mayReorder?: boolean;
  /** The rows are loaded even if the table has them already. */
  isForced?: boolean;
}

type Services = Pick<FuxiServices, 'pangu' | 'findUnchangedLoad' | 'sql' | 'sqlTables'>;

/**
 * The activity that finds the loads that would change nothing. Leaving them out keeps the versions of their tables, so the jobs that read these stay
 * fresh. Idempotent. Failures: StorageFailed, KeptOutputLost.
 */
export function createCompareLoads(services: Services) {
  async function compare(runId: string, load: Load): Promise<ComparedLoad> {
    const { table, destination } = load;
    const write = { task: table.task, mode: modeOf(destination), key: destination.key };
    if (destination.supersedes || (isAppend(destination) && destination.batch === undefined)) return write;
    const filesHash = contentHashOf(await tableFiles(services.pangu, runId, table));
    const inOrder = await contentOf(services, runId, load, filesHash);
    // A later load that asks for the order of the same files must not be left out.
    const own = load.mayReorder && inOrder ? hashOf([inOrder, 'in any order']) : inOrder;
    const { stored } = await keptRowsOf(services.pangu, table);
    const found = load.isForced ? undefined : await findFirst(services, destination, [own, inOrder, stored?.content]);
    const content = found?.content ?? own;
    return { ...write, ...(content && { content }), ...(found && { unchanged: { output: found.output, version: found.version } }) };
  }

  return ({ runId, loads }: { runId: string; loads: Load[] }): Promise<ComparedLoad[]> =>
    withHeartbeats(() => Promise.all(loads.map((load) => compare(runId, load)))).catch((error) => {
      throw asJobFailure(error, 'comparing tables');
    });
}

/** For files that have all columns of their table. Undefined unless it still has their rows. */
export async function compareMovedFiles(
  services: Services,
  { table, destination }: Load,
  filesHash: string,
): Promise<ComparedLoad | undefined> {
  const found = await findFirst(services, destination, [hashOfContent(destination, filesHash, [])]);
  if (!found) return undefined;
  const { content, output, version } = found;
  return { task: table.task, mode: modeOf(destination), key: destination.key, content, unchanged: { output, version } };
}

const hashOfContent = (destination: TableDestination, filesHash: string, defaults: [string, string][]): string =>
  hashOf([destination, filesHash, defaults]);

async function findFirst(
  services: Services,
  { table }: TableDestination,
  contents: readonly (string | undefined)[],
): Promise<FoundLoad | undefined> {
  for (const content of new Set(contents)) {
    const found = content === undefined ? undefined : await findIntactLoad(services, content);
    if (found?.output.location === jobTableName(table)) return found;
  }
  return undefined;
}

/** Finds the load of the files with this hash, if the destination still has what that has given it. */
export const findLoaded = async (services: Services, runId: string, load: Load, filesHash: string): Promise<FoundLoad | undefined> =>
  findFirst(services, load.destination, [await contentOf(services, runId, load, filesHash)]);

async function contentOf(services: Services, runId: string, load: Load, filesHash: string | undefined): Promise<string | undefined> {
  const defaults = await usedDefaults(services, runId, load);
  return filesHash !== undefined && defaults ? hashOfContent(load.destination, filesHash, defaults) : undefined;
}

/** The defaults of the columns that the rows lack. Undefined if one of them, such as `now()`, may give another value each time. */
async function usedDefaults(
  services: Services,
  runId: string,
  { table, destination }: Load,
): Promise<[column: string, value: string][] | undefined> {
  const target = await services.sqlTables.read(destination.table);
  const defaults = Object.entries(target && 'defaults' in target ? target.defaults : {});
  if (defaults.length === 0) return [];
  const { columns } = (await findTaskTable(services, runId, table)).reading;
  const used = defaults.filter(([name]) => !findColumn(columns, name));
  return (await services.sql.isRepeatable(used.map(([, value]) => `select ${value}`))) ? used : undefined;
}
