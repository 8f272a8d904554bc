/** Finds the earlier run from which a task with `cache.by` takes the output of its unchanged keys (core/plan/key-stages.ts). */

import { mapInParallel } from '../../../services/base/in-parallel.ts';
import type { UsedFiles } from '../../../services/fuxi/batch-contract.ts';
import type { Task } from '../../../services/fuxi/core/document/job.ts';
import { isAmong, keyOf } from '../../../services/fuxi/core/record/dependency.ts';
import { ownInputKeys } from '../../../services/fuxi/core/record/input-keys.ts';
import type { KeptTask } from '../../../services/fuxi/core/reuse/kept-outputs.ts';
import { DEFINITION } from '../../../services/fuxi/core/reuse/task-definition.ts';
import { attachmentsIn } from '../../../services/fuxi/files-contract.ts';
import { entriesOf } from '../../../services/pangu/client.ts';
import type { PanguClient } from '../../../services/pangu/contract.ts';
import { columnsHashOf } from '../hash.ts';
import { type ListedFile, LOCATE_CONCURRENCY } from '../inputs/find-input.ts';
import type { FoundTable } from '../inputs/find-tables.ts';
import { hasReplicas } from '../inputs/has-replicas.ts';
import { contentHashOf, findKeptFiles } from '../inputs/output-files.ts';
import { callsHashOf } from '../record/digests.ts';
import { changedFilesSince, observeCalls, programHashOf } from '../record/observe-calls.ts';
import { usedFilesOf } from '../record/observe-program.ts';
import type { ExaminedTask } from '../record/observe-task.ts';
import { changesOf } from '../record/observe-task.ts';
import { filesHashOf } from './call-cache.ts';

export interface EarlierKeys {
  table: ListedFile[];
  /** The hash by which a load has recorded the table. */
  content: string | undefined;
  digests: ListedFile[];
  used: UsedFiles | undefined;
  isCached?: boolean | undefined;
}

export const digestsIn = (pangu: PanguClient, directory: string): Promise<ListedFile[]> =>
  entriesOf(pangu, attachmentsIn(directory, 'keys'));

/** The rows of the main input are compared one by one, so it needs no version. */
export function withComparedInput(examined: ExaminedTask, runId: string): ExaminedTask {
  const isOwn = isAmong(ownInputKeys(examined.found.task));
  const own = examined.unversioned.filter(isOwn);
  return {
    ...examined,
    versions: { ...examined.versions, ...Object.fromEntries(own.map(({ kind, id }) => [keyOf(kind, id), runId])) },
    unversioned: examined.unversioned.filter((dependency) => !isOwn(dependency)),
  };
}

/** The earlier runs whose calls have seen the same, apart from their rows. */
export function withSameCalls(keptRuns: readonly KeptTask[], task: Task, examined: ExaminedTask): KeptTask[] {
  const calls = observeCalls(task, examined);
  const program = programHashOf(calls);
  return keptRuns.filter((kept) => {
    const { byKey, versions } = kept.key;
    if (byKey?.program === undefined) return hasSameReleasedCalls(kept, task, examined);
    return byKey.program === program && changedFilesSince(versions, calls).length === 0;
  });
}

/** A run of release 0.4 may differ only in its main input and its destinations. */
function hasSameReleasedCalls(kept: KeptTask, task: Task, examined: ExaminedTask): boolean {
  const { byKey } = kept.key;
  if (byKey?.calls !== callsHashOf(task)) return false;
  // Another reader of workbooks may give other rows, which the digests show. Those of a further input have no digests.
  const ofReader = Object.keys(task.inputs).length === 1 ? [keyOf('reader')] : [];
  return changesOf(examined, kept).every(isAmong([DEFINITION, ...ofReader, ...ownInputKeys(task), ...(byKey.inputNames ?? [])]));
}

export const withSameColumns = (runs: readonly KeptTask[], { reading }: FoundTable): KeptTask[] =>
  runs.filter(({ key }) => key.byKey!.columns === columnsHashOf(reading));

/** The first of these runs whose table and digests are whole. */
export async function findEarlierKeys(
  pangu: PanguClient,
  runs: readonly KeptTask[],
  { programs }: ExaminedTask,
): Promise<EarlierKeys | undefined> {
  for (const { files, key, counts } of runs) {
    const found = await findKeptFiles(pangu, files, files.outputs.length - 1);
    const table = [...found].flatMap(([instance, file]) => (file ? { ...file, instance } : []));
    const digests = await digestsIn(pangu, files.directories[0]!);
    if (found.size < counts.instances || filesHashOf(digests) !== key.byKey!.digests) continue;
    const readable = await mapInParallel(
      [...table, ...digests],
      LOCATE_CONCURRENCY,
      async ({ path, size }) => size === 0 || hasReplicas(pangu, path),
    );
    if (!readable.every(Boolean)) continue;
    return { table, content: contentHashOf(table), digests, used: usedFilesOf(programs, key.versions), isCached: key.byKey!.isCached };
  }
  return undefined;
}
