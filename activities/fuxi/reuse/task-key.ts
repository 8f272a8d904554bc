/** Computes what identifies a task's work (`TaskKey`): the hashes of its programs, and the versions of all that it reads. */

import { readSplits } from '../../../services/datasets/client.ts';
import type { InstanceValues } from '../../../services/fuxi/contract.ts';
import { type Input, programFiles, readsDatabase, rejectedNameOf, type Task } from '../../../services/fuxi/core/document/job.ts';
import { rejectersOf, tableSourcesOf, treeSourcesOf } from '../../../services/fuxi/core/document/task-graph.ts';
import type { Fingerprints, PlannedTask, TaskTable } from '../../../services/fuxi/core/plan/planned-job.ts';
import type { KeptTask } from '../../../services/fuxi/core/reuse/kept-outputs.ts';
import { changedNames, versionOfPaths } from '../../../services/fuxi/core/reuse/skipping.ts';
import { EACH_VALUES, formatFingerprint, isPythonFunction } from '../../../services/fuxi/core/reuse/task-definition.ts';
import { isManifest } from '../../../services/fuxi/project-contract.ts';
import type { PanguClient } from '../../../services/pangu/contract.ts';
import { hashOf } from '../hash.ts';
import type { InputServices } from '../inputs/find-input.ts';
import type { TaskFile } from '../inputs/output-files.ts';
import { contentHashOf, outputFiles, rejectedFiles, tableFiles } from '../inputs/output-files.ts';
import { findTaskInputs, type TaskInputs } from '../inputs/task-inputs.ts';
import { readStored } from '../plan/store-plan.ts';
import { changesSince, type TaskPrograms, unhashedScripts, withoutFiles } from './program-hashes.ts';
import { compareRecorded } from './recorded-programs.ts';

/** What a task needs to know of its finished predecessors. */
export interface Predecessors {
  tables: Record<string, TaskTable>;
  /** For each task in `needs`: the id of the run in which it last ran. Its effects are unknown, so each such run counts as a change. */
  ranIn: Record<string, string>;
}

export interface ExaminedTask {
  found: TaskInputs;
  /** The files of the earlier tasks' tables. */
  sources: Record<string, TaskFile[]>;
  versions: Fingerprints;
  programs: TaskPrograms;
  /** Inputs that may have changed although their version has not. */
  unversioned: string[];
}

const treeName = (task: string): string => `the files of ${task}`;
const outputName = (task: string): string => `the output of ${task}`;

/** Program files are no data, because the task's programs have more precise hashes of them. */
const isData = (task: Task, name: string): boolean => !programFiles(task).includes(name);

const versionsOf = (task: Task, programs: Fingerprints, inputs: Fingerprints): Fingerprints => ({
  ...programs,
  ...formatFingerprint(task),
  ...Object.fromEntries(Object.entries(inputs).filter(([name]) => isData(task, name))),
});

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
  const versions = versionsOf(task, programs.hashes, found.fingerprints);
  const unversioned = [...found.unversioned.filter((name) => isData(task, name)), ...unhashedScripts(task, programs)];
  const sources: ExaminedTask['sources'] = {};
  if (!predecessors) return { found, sources, versions, programs, unversioned };
  const { tables, ranIn } = predecessors;
  const add = (name: string, files: TaskFile[]): void => {
    const content = contentHashOf(files);
    if (content === undefined) unversioned.push(name);
    else versions[name] = content;
  };
  for (const source of new Set(tableSourcesOf(task)))
    add(outputName(source), (sources[source] = await tableFiles(services.pangu, runId, tables[source]!)));
  for (const source of treeSourcesOf(task))
    add(treeName(source), await outputFiles(services.pangu, runId, { ...tables[source]!, position: 0 }));
  for (const source of rejectersOf(task)) add(rejectedNameOf(source), await rejectedFiles(services.pangu, runId, tables[source]!));
  // Earlier releases gave a command the DOUBLE 1.0 as `1`, so their outputs are not reused.
  if (task.program.kind === 'command' && task.forEach && 'task' in task.forEach) versions["Feitian's format of numbers"] = '2';
  for (const needed of task.needs ?? []) versions[`the last run of ${needed}`] = ranIn[needed]!;
  return { found, sources, versions, programs, unversioned };
}

/** The names of the programs and inputs that have changed since an earlier run of the task. */
export const changesOf = ({ versions, programs }: Pick<ExaminedTask, 'versions' | 'programs'>, { key }: KeptTask): string[] =>
  changesSince(key.versions, { ...programs, hashes: versions });

/** The same for a task of a failed run, whose plan has its versions. Undefined if the changes are not known. */
export function changesSincePlan(task: Task, planned: PlannedTask, { found, versions, programs }: ExaminedTask): string[] | undefined {
  // A SQL stage has no fingerprints: its files are in the query's plan, and are checked only when they are opened.
  const isStage = task.program.kind === 'query';
  if (isStage || readsDatabase(task.program) || (!planned.fingerprints && Object.keys(found.fingerprints).length > 0)) return undefined;
  const { fingerprints = {} } = planned;
  // A plan of an older version has no hashes of programs, and is taken over only with the same programs.
  if (!planned.programs) return changedNames(fingerprints, found.fingerprints);
  const { changed, unrecorded } = compareRecorded(versionsOf(task, planned.programs, fingerprints), { ...programs, hashes: versions });
  return isManifest(task.programs) ? [...changed, ...unrecorded] : changed;
}

/**
 * A hash for each instance: of its own part of the input or its own values, and of all that the instances share, except for the task's files.
 * Undefined if they share everything.
 */
export async function instanceKeys(
  pangu: PanguClient,
  task: Task,
  planned: PlannedTask,
  { found, sources, ...examined }: ExaminedTask,
): Promise<string[] | undefined> {
  const versions = Object.fromEntries(Object.entries(withoutFiles(examined.versions)).map(([name, each]) => [name, versionOfPaths(each)]));
  const { forEach } = task;
  const mainNames = task.inputs.input?.kind === 'local' ? [] : namesOf(task.inputs.input);
  const sideNames = sharedInputNames(task);
  const hashSharedInputs = (own: string[], shared: string[]): string =>
    hashOf(Object.entries(versions).filter(([name]) => !own.includes(name) || shared.includes(name)));
  if (forEach) {
    const shared = hashSharedInputs('task' in forEach ? [outputName(forEach.task)] : [EACH_VALUES], [...mainNames, ...sideNames]);
    const values = await readStored<InstanceValues[]>(pangu, planned.instanceValues!);
    return values.map((each) => hashOf([shared, planned.valueTypes, each]));
  }
  if (planned.splits === undefined || planned.table?.isWhole) return undefined;

  const { files, instances, table } = await readSplits(pangu, planned.splits);
  // The columns are inferred from all files, so one file can change how the others are read.
  const originals = table?.originals && isPythonFunction(task.program) ? [table.originals.hash] : [];
  const shared = hashOf([hashSharedInputs(mainNames, sideNames), planned.table, table?.columns, table?.encoding, ...originals]);
  // The path of an earlier task's file differs from run to run, and no program sees it.
  const identities = new Map<string, unknown>([
    ...[...found.files, ...(found.tables.input?.files ?? [])].map(({ path, contentVersion }) => [path, [path, contentVersion]] as const),
    ...Object.values(sources).flatMap((each) => each.map(({ path, version }) => [path, version] as const)),
  ]);
  const fileOf = (index: number): unknown => [
    identities.get(files[index]!) ?? hashOf(versions),
    table?.forms?.[table.formOf?.[index] ?? 0],
  ];
  return instances.map((ranges) => hashOf([shared, ranges.map(([file, ...range]) => [fileOf(file), range])]));
}

/** The names that an input has in `versions`. */
function namesOf(input: Input | undefined): string[] {
  if (!input || input.kind === 'shuffle') return [];
  if (input.kind === 'local') return ['task' in input.source ? treeName(input.source.task) : input.source.filePattern];
  const source = input.kind === 'files' ? { files: input.sources } : input.source;
  if ('task' in source) return [(source.isRejected ? rejectedNameOf : outputName)(source.task)];
  return 'sqlTable' in source ? [`the table ${source.sqlTable}`] : source.files.map(({ filePattern }) => filePattern);
}

/** The names of the inputs that each call gets whole. */
const sharedInputNames = ({ inputs: { input: _main, ...others } }: Task): string[] => Object.values(others).flatMap(namesOf);

/** The name of the files that are a task's rows, unless its calls also get them whole. */
export const ownInputNames = (task: Task): string[] => namesOf(task.inputs.input).filter((name) => !sharedInputNames(task).includes(name));
