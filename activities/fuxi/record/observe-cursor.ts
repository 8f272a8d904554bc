/**
 * The *code* of a cursor is all that turns its source into its destinations: programs, their fields and files, views and SQL functions. The planner
 * writes it to the run's private directory, and the publication stores it with the cursor. Only then is it known which files the programs read.
 */

import { ignoreCodes } from '../../../services/base/errors.ts';
import { isMerge } from '../../../services/base/output-mode.ts';
import { jobDirectory } from '../../../services/fuxi/contract.ts';
import type { Job, Task } from '../../../services/fuxi/core/document/job.ts';
import { tasksOfCursor } from '../../../services/fuxi/core/document/link-cursors.ts';
import type { TaskOrigin } from '../../../services/fuxi/core/job-master/task-origins.ts';
import { numbersIn } from '../../../services/fuxi/core/plan/instance-ranges.ts';
import type { Change } from '../../../services/fuxi/core/record/compare.ts';
import { alwaysComparesTimes, compareRecord } from '../../../services/fuxi/core/record/compare.ts';
import type { Versions } from '../../../services/fuxi/core/record/dependency.ts';
import { dependencyOf, filterVersions, keyOf, versionEntries } from '../../../services/fuxi/core/record/dependency.ts';
import { counts } from '../../../services/fuxi/core/record/policies.ts';
import { upgradeCursorCode } from '../../../services/fuxi/core/record/upgrade.ts';
import { VERSION_LISTS_DIRECTORY } from '../../../services/fuxi/core/reuse/kept-outputs.ts';
import { DEFINITION, definitionOf, engineVersions } from '../../../services/fuxi/core/reuse/task-definition.ts';
import { joinUsedFiles, kindOf } from '../../../services/fuxi/core/reuse/used-files.ts';
import type { CursorCode } from '../../../services/fuxi/cursors-contract.ts';
import type { PanguClient } from '../../../services/pangu/contract.ts';
import { hashOf } from '../hash.ts';
import { tryResolveTask } from '../inputs/resolve-task.ts';
import { readStored } from '../plan/store-plan.ts';
import { fileHashOf } from '../reuse/program-files.ts';
import { joinFiles, NO_FILES } from '../reuse/read-program-files.ts';
import type { FuxiServices } from '../services.ts';
import type { TaskPrograms } from './observe-program.ts';

export interface PlannedCode {
  tasks: Task[];
  programs: Versions;
  /** The versions of the views and SQL functions that the tasks use. */
  definitions: Versions;
  /** All of the job's files, in the order that `UsedFiles` refers to. */
  files: [path: string, hash: string][];
  /** The tasks that can read them. */
  readers: string[];
  /** The positions of files such as a Makefile. A task that reads one depends on all files. */
  buildFiles?: number[];
}

type Services = Pick<FuxiServices, 'sqlTables'>;

/** The task's versions, under its name. A date that is filled into a field counts, but not the place to which the rows go. */
function versionsOf(task: Task, { versions }: TaskPrograms): Versions {
  const { load, needs: _needs, isResult: _result, cursor: _cursor, ...fields } = task;
  const own: Versions = {
    ...filterVersions(versions, ({ kind }) => counts('cursor', kind)),
    [DEFINITION]: hashOf(definitionOf(fields, false)[DEFINITION]),
    ...(isMerge(load) && { [keyOf('mergeKey')]: hashOf(load.key) }),
    ...(isMerge(load) && load.partition && { [keyOf('mergePartition')]: hashOf(load.partition) }),
  };
  const named = versionEntries(own).map(([key, version]) => [keyOf(dependencyOf(key).kind, task.name), version]);
  return { ...Object.fromEntries(named), ...engineVersions(task) };
}

export async function definitionsOf(services: Services, tasks: readonly Task[]): Promise<Versions> {
  const versions: Versions = {};
  for (const task of tasks)
    for (const [name, text] of Object.entries((await tryResolveTask(services, task)).definitions))
      versions[keyOf('view', name)] = hashOf(text);
  return versions;
}

/** @param source a task of `job` that has a cursor */
export async function planCode(services: Services, job: Job, source: Task, byTask: Record<string, TaskPrograms>): Promise<PlannedCode> {
  const tasks = tasksOfCursor(job, source);
  const readers = tasks.map(({ name }) => name).filter((name) => byTask[name]!.files.all.length > 0);
  const { all } = [...new Set(readers.map((name) => byTask[name]!.files))].reduce(joinFiles, NO_FILES);
  const programs: Versions = Object.assign({}, ...tasks.map((task) => versionsOf(task, byTask[task.name]!)));
  // A program may have listed a directory, or looked for a file that was missing.
  programs[keyOf('fileList')] = hashOf(all.flatMap((file) => (kindOf(file) ? [] : file.path)));
  const isBuild = readers.some((name) => alwaysComparesTimes(byTask[name]!.versions));
  return {
    tasks,
    programs,
    definitions: await definitionsOf(services, tasks),
    files: all.map((file) => [file.path, fileHashOf(file)]),
    readers,
    buildFiles: all.flatMap(({ comparesTimes }, position) => (comparesTimes || isBuild ? position : [])),
  };
}

const codePath = (runId: string, task: string): string => `${jobDirectory(runId)}/${VERSION_LISTS_DIRECTORY}/${task}.code`;

export async function writeCode(pangu: PanguClient, runId: string, task: string, code: PlannedCode): Promise<void> {
  await pangu.writeFile(codePath(runId, task), JSON.stringify(code), { parents: true });
}

/** Undefined for a trial or a published run that a release before 0.4 has planned. */
export const readCode = (pangu: PanguClient, runId: string, task: string): Promise<PlannedCode | undefined> =>
  readStored<PlannedCode>(pangu, codePath(runId, task)).catch(ignoreCodes('ENOENT'));

const versionsOfFiles = (files: PlannedCode['files']): Versions =>
  Object.fromEntries(files.map(([path, hash]) => [keyOf('programFile', path), hash]));

/** The only reader of a stored cursor's record. To ODPS, which stores it, the record is opaque. */
export function changedCode(stored: CursorCode, planned: PlannedCode): Change[] {
  const { programs, files } = upgradeCursorCode(stored);
  const recorded = { ...programs, ...versionsOfFiles(Object.entries(files)) };
  const versions = { ...planned.programs, ...planned.definitions, ...versionsOfFiles(planned.files) };
  return compareRecord('cursor', recorded, { versions });
}

/** @param earlier that of the runs which this one goes on from. Their rows may have needed other files. */
export function codeToStore(
  { programs, definitions, files, readers, buildFiles = [] }: PlannedCode,
  origins: Record<string, Pick<TaskOrigin, 'used'>>,
  earlier: CursorCode | undefined,
): CursorCode {
  const used = joinUsedFiles(readers.map((name) => origins[name]?.used));
  const positions = new Set(used?.count === files.length ? numbersIn(used.ranges) : files.keys());
  const needsAll = buildFiles.some((position) => positions.has(position));
  return {
    programs: { ...programs, ...definitions },
    files: Object.fromEntries(files.filter(([path], i) => needsAll || positions.has(i) || Object.hasOwn(earlier?.files ?? {}, path))),
  };
}
