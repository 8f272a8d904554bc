/** Converts the inputs of a task to what lineage records of them. */
import { createHash } from 'node:crypto';
import { jobDirectory } from '../../services/fuxi/contract.ts';
import type { Task } from '../../services/fuxi/core/job.ts';
import { REUSED_DIRECTORY } from '../../services/fuxi/core/kept-outputs.ts';
import type { FileVersion, InputVersions, StoredInputs } from '../../services/fuxi/inputs-contract.ts';
import type { PanguClient } from '../../services/pangu/contract.ts';
import type { TableFiles } from './find-tables.ts';
import { storeIfLarge } from './store-plan.ts';
import { isCopyTask, type TaskInputs } from './task-inputs.ts';

/** Returns the value for `PlannedTask.inputs`. A long list goes to a file in the run's private directory. */
export function storeInputVersions(pangu: PanguClient, runId: string, task: Task, found: TaskInputs): Promise<StoredInputs> {
  return storeIfLarge(pangu, `${jobDirectory(runId)}/${REUSED_DIRECTORY}/${task.name}.inputs`, inputVersionsOf(task, found));
}

function inputVersionsOf(task: Task, { files, sideInputs, tables }: TaskInputs): InputVersions[] {
  const patterns = new Map<string, Map<string, string | null>>();
  for (const { pattern, path, contentVersion } of [
    files,
    ...Object.values(sideInputs),
    ...Object.values(tables).map((table) => table.files),
  ].flat())
    if (pattern !== undefined) patterns.set(pattern, (patterns.get(pattern) ?? new Map()).set(path, contentVersion ?? null));
  const hidden = isCopyTask(task) ? { withHidden: true as const } : {};
  return [
    ...[...patterns].map(([pattern, versions]) => ({ source: { pattern, ...hidden }, files: [...versions] })),
    ...Object.entries(task.tables ?? {}).flatMap(([name, source]) =>
      'sqlTable' in source ? [{ source, files: tableVersions(tables[name]!) }] : [],
    ),
  ];
}

/** The files of a SQL table never change, so their paths identify its rows. */
export function tableVersions({ files, reading }: TableFiles): FileVersion[] {
  const columns = createHash('sha256').update(JSON.stringify(reading)).digest('base64url');
  return [['columns', columns], ...files.map(({ path }): FileVersion => [path, ''])];
}
