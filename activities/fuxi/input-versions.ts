/** Converts the inputs of a task to what lineage records of them. */
import { jobDirectory } from '../../services/fuxi/contract.ts';
import { fileSourcesOf, type Task } from '../../services/fuxi/core/job.ts';
import { REUSED_DIRECTORY } from '../../services/fuxi/core/kept-outputs.ts';
import type { InputVersions, StoredInputs } from '../../services/fuxi/inputs-contract.ts';
import { tableList } from '../../services/lineage/client.ts';
import { withoutCluster } from '../../services/lineage/core/locations.ts';
import { jobTableName } from '../../services/odps/core/table-name.ts';
import type { PanguClient } from '../../services/pangu/contract.ts';
import { storeIfLarge } from './store-plan.ts';
import { isCopyTask, type TaskInputs } from './task-inputs.ts';

/** Returns the value for `PlannedTask.inputs`. A long list goes to a file in the run's private directory. */
export function storeInputVersions(pangu: PanguClient, runId: string, task: Task, found: TaskInputs): Promise<StoredInputs> {
  return storeIfLarge(pangu, `${jobDirectory(runId)}/${REUSED_DIRECTORY}/${task.name}.inputs`, inputVersionsOf(task, found));
}

function inputVersionsOf(task: Task, { files, sideInputs, tables }: TaskInputs): InputVersions[] {
  const patterns = new Map(fileSourcesOf(task).map(({ filePattern }) => [filePattern, new Map<string, string | null>()]));
  for (const { pattern, path, contentVersion } of [
    files,
    ...Object.values(sideInputs),
    ...Object.values(tables).map((table) => table.files),
  ].flat())
    if (pattern !== undefined) patterns.get(pattern)!.set(path, contentVersion ?? null);
  const hidden = isCopyTask(task) ? { withHidden: true as const } : {};
  return [
    ...[...patterns].map(([pattern, versions]) => ({ source: { pattern: withoutCluster(pattern), ...hidden }, files: [...versions] })),
    ...Object.entries(task.tables ?? {}).flatMap(([name, source]) => {
      if (!('sqlTable' in source)) return [];
      const sqlTable = jobTableName(source.sqlTable);
      return [{ source: { ...source, sqlTable }, files: tableList(sqlTable, tables[name]!.selected!) }];
    }),
  ];
}
