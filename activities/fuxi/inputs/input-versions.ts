/** Lists the version of each file and SQL partition that a task reads. Lineage records these, to detect later that an output is stale. */

import { textsOf } from '../../../services/datasets/core/query-texts.ts';
import { jobDirectory } from '../../../services/fuxi/contract.ts';
import { fileSourcesOf, sqlTablesOf } from '../../../services/fuxi/core/document/inputs.ts';
import type { Task } from '../../../services/fuxi/core/document/job.ts';
import { isUploadedTable } from '../../../services/fuxi/core/document/uploaded-table.ts';
import { VERSION_LISTS_DIRECTORY } from '../../../services/fuxi/core/reuse/kept-outputs.ts';
import type { InputVersions, StoredInputs } from '../../../services/fuxi/inputs-contract.ts';
import type { StoredRows } from '../../../services/fuxi/tables-contract.ts';
import { replacesAll } from '../../../services/fuxi/tables-contract.ts';
import { definitionVersionList, tableVersionList } from '../../../services/lineage/client.ts';
import { withoutCluster } from '../../../services/lineage/core/locations.ts';
import { jobTableName } from '../../../services/odps/core/table-name.ts';
import type { PanguClient } from '../../../services/pangu/contract.ts';
import { storeIfLarge } from '../plan/store-plan.ts';
import { loadsInto } from './pending-tables.ts';
import { allFilesOf, isCopyTask, type TaskInputs } from './task-inputs.ts';

/** Returns the versions for the task's plan. A long list is written to the run's private directory, and its path is returned instead. */
export function storeInputVersions(pangu: PanguClient, runId: string, found: TaskInputs): Promise<StoredInputs> {
  return storeIfLarge(pangu, `${jobDirectory(runId)}/${VERSION_LISTS_DIRECTORY}/${found.task.name}.inputs`, inputVersionsOf(found));
}

export function inputVersionsOf(found: TaskInputs): InputVersions[] {
  const { task, tables, definitions } = found;
  const versionsByPattern = new Map(fileSourcesOf(task).map(({ filePattern }) => [filePattern, new Map<string, string | null>()]));
  for (const { pattern, path, contentVersion } of allFilesOf(found))
    if (pattern !== undefined) versionsByPattern.get(pattern)!.set(path, contentVersion ?? null);
  const opened = Object.values(found.fileInputs).map((files) => files[0]!.pattern);
  const lasting = [...versionsByPattern].filter(([pattern]) => !isUploadedTable(pattern));
  return [
    ...lasting.map(([pattern, versions]) => ({
      source: {
        pattern: withoutCluster(pattern),
        ...((isCopyTask(task) || opened.includes(pattern)) && { withHidden: true as const }),
      },
      files: [...versions],
    })),
    ...sqlTablesOf(task).flatMap(([name, source]) => {
      const [sqlTable, { selected }] = [jobTableName(source.sqlTable), tables[name]!];
      const pending = loadsInto(source, task.pendingLoads);
      // A past version never changes, and a copy that the job mirrors counts as its source.
      if (source.at || selected?.changedBy || pending.some(replacesAll)) return [];
      const read = { source: { ...source, sqlTable }, files: selected ? tableVersionList(sqlTable, selected) : [] };
      return { ...read, ...(pending.length > 0 ? { isOnlyChecked: true as const } : usedFirstDays(task, selected!)) };
    }),
    ...Object.entries(definitions).map(([sqlTable, text]) => ({ source: { sqlTable }, files: definitionVersionList(sqlTable, text) })),
  ];
}

/** A query chooses its days only by columns that it mentions. */
function usedFirstDays({ program }: Task, { firstDays }: StoredRows): Pick<InputVersions, 'firstDays'> {
  const text = program.kind === 'sql' ? textsOf(program).join().toLowerCase() : undefined;
  const used = Object.entries(firstDays).filter(([column]) => text?.includes(column.toLowerCase()) ?? true);
  return used.length > 0 ? { firstDays: Object.fromEntries(used) } : {};
}
