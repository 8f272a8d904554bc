/**
 * Hashes that stand for a whole record, where work is looked up instead of compared. Their values are stored, so their input has frozen formats: the
 * names of keys (key-names.ts), and encoded tasks (encoding.ts).
 */

import { createHash, type Hash } from 'node:crypto';
import { readSplits } from '../../../services/datasets/client.ts';
import type { UsedFiles } from '../../../services/fuxi/batch-contract.ts';
import type { InstanceValues } from '../../../services/fuxi/contract.ts';
import { encodeJob } from '../../../services/fuxi/core/document/encoding.ts';
import { isFromTask } from '../../../services/fuxi/core/document/for-each.ts';
import type { Job, Task } from '../../../services/fuxi/core/document/job.ts';
import { callsStage } from '../../../services/fuxi/core/plan/key-stages.ts';
import type { PlannedTask } from '../../../services/fuxi/core/plan/planned-job.ts';
import type { SharedFiles } from '../../../services/fuxi/core/plan/task-settings.ts';
import { dependsOnReads, versionOfPaths } from '../../../services/fuxi/core/record/compare.ts';
import type { DependencyKey, Versions } from '../../../services/fuxi/core/record/dependency.ts';
import { filterVersions, isAmong, keyOf } from '../../../services/fuxi/core/record/dependency.ts';
import { keysOfInput, sharedInputKeys } from '../../../services/fuxi/core/record/input-keys.ts';
import { versionsByName } from '../../../services/fuxi/core/record/key-names.ts';
import { definitionOf, isPythonFunction, withoutLimits } from '../../../services/fuxi/core/reuse/task-definition.ts';
import type { PanguClient } from '../../../services/pangu/contract.ts';
import { hashOf } from '../hash.ts';
import { readStored } from '../plan/store-plan.ts';
import { readProgramFiles } from '../reuse/read-program-files.ts';
import type { ExaminedTask } from './observe-task.ts';

/** The versions that can be hashed. Whether the others have changed depends on the files that a run has read. */
export function hashableEntries(versions: Versions, omitted: readonly DependencyKey[] = []): [name: string, version: string][] {
  const isOmitted = isAmong(omitted);
  const hashable = filterVersions(versions, (dependency) => !dependsOnReads(dependency) && !isOmitted(dependency));
  return Object.entries(versionsByName(hashable)).map(([name, version]) => [name, versionOfPaths(version)]);
}

/** Hashes the definition of the calls of a task with `cache.by`, which leaves out where the rows come from and where they go. */
export const callsHashOf = (task: Task): string =>
  hashOf(versionsByName(definitionOf(callsStage(task, task.cacheKey!, 0), false) as Versions));

/**
 * A hash for each instance: of its own part of the input or its own values, and of all that the instances share, except for the task's files.
 * Undefined if they share everything.
 */
export async function instanceKeys(
  pangu: PanguClient,
  task: Task,
  planned: PlannedTask,
  { found, sources, versions }: ExaminedTask,
): Promise<string[] | undefined> {
  const { forEach } = task;
  const mainKeys = task.inputs.input?.kind === 'local' ? [] : keysOfInput(task.inputs.input);
  const sideKeys = sharedInputKeys(task);
  const hashShared = (own: DependencyKey[], shared: DependencyKey[]): string =>
    hashOf(
      hashableEntries(
        versions,
        own.filter((key) => !shared.includes(key)),
      ),
    );
  if (forEach) {
    const shared = hashShared([isFromTask(forEach) ? keyOf('output', forEach.task) : keyOf('forEach')], [...mainKeys, ...sideKeys]);
    const values = await readStored<InstanceValues[]>(pangu, planned.instanceValues!);
    return values.map((each) => hashOf([shared, planned.valueTypes, each]));
  }
  if (planned.splits === undefined || planned.table?.isWhole) return undefined;

  const { files, instances, table } = await readSplits(pangu, planned.splits);
  // The columns are inferred from all files, so one file can change how the others are read.
  const originals = table?.originals && isPythonFunction(task.program) ? [table.originals.hash] : [];
  const shared = hashOf([hashShared(mainKeys, sideKeys), planned.table, table?.columns, table?.encoding, ...originals]);
  // The path of an earlier task's file differs from run to run, and no program sees it.
  const identities = new Map<string, unknown>([
    ...[...found.files, ...(found.tables.input?.files ?? [])].map(({ path, contentVersion }) => [path, [path, contentVersion]] as const),
    ...Object.values(sources).flatMap((each) => each.map(({ path, version }) => [path, version] as const)),
  ]);
  const ofAll = hashOf(Object.fromEntries(hashableEntries(versions)));
  const fileOf = (index: number): unknown => [identities.get(files[index]!) ?? ofAll, table?.forms?.[table.formOf?.[index] ?? 0]];
  return instances.map((ranges) => hashOf([shared, ranges.map(([file, ...range]) => [fileOf(file), range])]));
}

export interface FileReads {
  /** For each task that can read files: the version of all of them, and those that it has read. */
  readers: { files: string; used: UsedFiles | undefined }[];
  shared: SharedFiles | undefined;
}

/** Changes with the files that tasks have read, but not with the others or with their upload. Undefined if no task has files. */
export async function hashReadFiles(pangu: PanguClient, { readers, shared }: FileReads): Promise<string | undefined> {
  if (readers.length === 0) return undefined;
  const files = shared && (await readProgramFiles(pangu, shared));
  return hashOf(readers.map((reader) => (files?.fingerprint() === reader.files ? files.fingerprint(reader.used) : reader.files)));
}

const digestOf = (...parts: unknown[]): string =>
  parts.reduce<Hash>((hash, part) => hash.update(JSON.stringify(part) ?? ''), createHash('sha256')).digest('base64url');

/**
 * The digest of a job's tasks, under which a retry or a promotion finds its run, and then that of releases before 0.4, which covers their limits too.
 * Programs are left out, because they are compared task by task. A trial takes over no failed run of production.
 */
export function tasksDigests(parsed: Job, linked: Job): [present: string, earlier: string] {
  const tasks = Object.values(encodeJob(parsed).tasks).map(({ programs: _, package: __, image: ___, imageLogin: _login, ...task }) => task);
  const others = [...linked.order.filter((name) => !Object.hasOwn(parsed.tasks, name)), parsed.trial];
  return [digestOf(tasks.map(withoutLimits), ...others), digestOf(tasks, ...others)];
}

/** The digest of still older releases, whose plans have no versions of programs. */
export const digestWithPrograms = (parsed: Job, linked: Job): string => digestOf(encodeJob(parsed).tasks, linked.files);
