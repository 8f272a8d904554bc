/** Observes the whole record of a task as it would run now: the versions of its program, and of all that it reads. */

import { isFromTask } from '../../../services/fuxi/core/document/for-each.ts';
import type { Task } from '../../../services/fuxi/core/document/job.ts';
import { programFiles } from '../../../services/fuxi/core/document/job.ts';
import { rejectersOf, tableSourcesOf, treeSourcesOf } from '../../../services/fuxi/core/document/task-graph.ts';
import type { TaskTable } from '../../../services/fuxi/core/plan/planned-job.ts';
import type { Change } from '../../../services/fuxi/core/record/compare.ts';
import { compareRecord } from '../../../services/fuxi/core/record/compare.ts';
import type { Dependency, DependencyKind, Versions } from '../../../services/fuxi/core/record/dependency.ts';
import { filterVersions, keyOf } from '../../../services/fuxi/core/record/dependency.ts';
import type { KeptTask } from '../../../services/fuxi/core/reuse/kept-outputs.ts';
import { skipsByInstance } from '../../../services/fuxi/core/reuse/skipping.ts';
import { formatVersions } from '../../../services/fuxi/core/reuse/task-definition.ts';
import type { InputServices } from '../inputs/find-input.ts';
import type { TaskInputs } from '../inputs/find-task-inputs.ts';
import { findTaskInputs } from '../inputs/find-task-inputs.ts';
import type { TaskFile } from '../inputs/output-files.ts';
import { contentHashOf, keptRowsOf, keptVersionOf, outputFiles, rejectedFiles, tableFiles } from '../inputs/output-files.ts';
import type { TaskPrograms } from './observe-program.ts';
import { unversionedScripts } from './observe-program.ts';

/** What a task needs to know of its finished predecessors. */
export interface Predecessors {
  tables: Record<string, TaskTable>;
  /** For each task in `needs`: the id of the run in which it last ran. Its effects are unknown, so each such run counts as a change. */
  ranIn: Record<string, string>;
}

export interface ExaminedTask {
  found: TaskInputs;
  /** The files of the earlier tasks' tables. They are complete only if the task is skipped by instance. */
  sources: Record<string, TaskFile[]>;
  predecessors?: Predecessors;
  versions: Versions;
  programs: TaskPrograms;
  /** Inputs that may have changed although their version has not. */
  unversioned: Dependency[];
}

/** A package or an image is no data, because the task's program has a more precise version of it. */
const isDataOf =
  (task: Task) =>
  ({ kind, id }: Dependency): boolean =>
    kind !== 'pattern' || !programFiles(task).includes(id);

export const dataVersions = (task: Task, inputs: Versions = {}): Versions => filterVersions(inputs, isDataOf(task));

/**
 * Finds a task's inputs and their versions. Without `predecessors`, inputs from other tasks are left out.
 * Failures: InputNotFound, StorageFailed, KeptOutputLost.
 */
export async function examineTask(
  services: InputServices,
  runId: string,
  task: Task,
  programs: TaskPrograms,
  predecessors?: Predecessors,
): Promise<ExaminedTask> {
  const found = await findTaskInputs(services, task);
  const versions: Versions = { ...programs.versions, ...formatVersions(task), ...dataVersions(task, found.observed.versions) };
  const unversioned = [...found.observed.unversioned.filter(isDataOf(task)), ...unversionedScripts(task, programs)];
  const sources: ExaminedTask['sources'] = {};
  if (!predecessors) return { found, sources, versions, programs, unversioned };

  const { tables, ranIn } = predecessors;
  const add = (kind: DependencyKind, id: string, files: TaskFile[], rowsVersion?: string): void => {
    const content = rowsVersion ?? contentHashOf(files);
    if (content === undefined) unversioned.push({ kind, id });
    else versions[keyOf(kind, id)] = content;
  };
  for (const source of new Set(tableSourcesOf(task))) {
    const table = tables[source]!;
    const keptVersion = skipsByInstance(task) ? undefined : await keptVersionOf(services.pangu, table);
    if (keptVersion !== undefined) {
      versions[keyOf('output', source)] = keptVersion;
      continue;
    }
    sources[source] = await tableFiles(services.pangu, runId, table);
    add('output', source, sources[source], table.rowsVersion ?? (await keptRowsOf(services.pangu, table)).rowsVersion);
  }
  for (const source of treeSourcesOf(task))
    add('tree', source, await outputFiles(services.pangu, runId, { ...tables[source]!, position: 0 }));
  for (const source of rejectersOf(task)) add('rejected', source, await rejectedFiles(services.pangu, runId, tables[source]!));
  // Earlier releases gave a command the DOUBLE 1.0 as `1`, so their outputs are not reused.
  if (task.program.kind === 'command' && isFromTask(task.forEach)) versions[keyOf('format', 'numbers')] = '2';
  for (const needed of task.needs ?? []) versions[keyOf('lastRun', needed)] = ranIn[needed]!;
  return { found, sources, predecessors, versions, programs, unversioned };
}

export const presentOf = ({ versions, programs }: Pick<ExaminedTask, 'versions' | 'programs'>): TaskPrograms => ({
  versions,
  files: programs.files,
  isMirror: programs.isMirror,
});

/** What has changed since a kept run of the task. */
export const changesOf = (examined: Pick<ExaminedTask, 'versions' | 'programs'>, { key }: KeptTask): Change[] =>
  compareRecord('skip', key.versions, presentOf(examined));
