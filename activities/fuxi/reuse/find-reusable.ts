/** Finds out how much of a task's kept output can be used: all of it, that of some instances, or none. */

import { inParallel } from '../../../services/base/in-parallel.ts';
import { jobDirectory } from '../../../services/fuxi/contract.ts';
import { rangesOf } from '../../../services/fuxi/core/plan/instance-ranges.ts';
import { compareRecord, dependsOnReads } from '../../../services/fuxi/core/record/compare.ts';
import {
  type KeptFiles,
  type KeptTask,
  type KeptVersion,
  type Reuse,
  recordsOfVersion,
  VERSION_LISTS_DIRECTORY,
} from '../../../services/fuxi/core/reuse/kept-outputs.ts';
import type { TreeEntry } from '../../../services/fuxi/files-contract.ts';
import type { FileStat, PanguClient } from '../../../services/pangu/contract.ts';
import { heartbeat } from '../../heartbeats.ts';
import { LOCATE_CONCURRENCY } from '../inputs/find-input.ts';
import { hasReplicas } from '../inputs/has-replicas.ts';
import { findKeptFiles } from '../inputs/output-files.ts';
import { TreeStock } from '../inputs/tree-files.ts';
import { readStored, storeIfLarge } from '../plan/store-plan.ts';
import type { TaskPrograms } from '../record/observe-program.ts';
import { usedFilesOf } from '../record/observe-program.ts';
import type { ExaminedTask } from '../record/observe-task.ts';
import { changesOf } from '../record/observe-task.ts';
import type { FuxiServices } from '../services.ts';
import { keptObjectsVersion } from './kept-objects.ts';
import { withStoredRows } from './stored-output.ts';

/** The first of the `earlier` runs that did the same work, and whose whole output still exists. */
export async function findUnchanged(
  services: FuxiServices,
  earlier: readonly KeptTask[],
  examined: ExaminedTask,
): Promise<KeptTask | undefined> {
  for (const kept of earlier)
    if (!kept.failed?.length && changesOf(examined, kept).length === 0) {
      const usable = await withWholeOutput(services, kept);
      if (usable) return usable;
    }
  return undefined;
}

/** The kept task with the files that have its output now. Undefined if a part of that is gone. */
export async function withWholeOutput(services: FuxiServices, kept: KeptTask): Promise<KeptTask | undefined> {
  const hasObjects = (await keptObjectsVersion(services.ossFiles, kept.files)) !== undefined;
  const outputs = hasObjects ? kept.files.outputs.with(0, null) : kept.files.outputs;
  const instances = await readableInstances(services.pangu, { ...kept, files: { ...kept.files, outputs } });
  return instances.size === kept.counts.instances ? kept : withStoredRows(services, kept);
}

export const reuseAll = (pangu: PanguClient, runId: string, task: string, kept: KeptTask, programs: TaskPrograms): Promise<Reuse> =>
  storeReuse(pangu, runId, task, kept.files, { ...originOf(kept, programs), counts: kept.counts, toRun: [] });

const originOf = ({ madeBy, key }: KeptTask, programs: TaskPrograms): Pick<Reuse, 'madeBy' | 'used'> => ({
  madeBy,
  used: usedFilesOf(programs, key.versions),
});

/** Reuses the instances of the earlier run that has the most of these `keys`. Undefined if there are none. */
export async function reuseInstances(
  pangu: PanguClient,
  runId: string,
  task: string,
  earlier: readonly KeptTask[],
  keys: readonly string[],
  programs: TaskPrograms,
): Promise<{ reuse: Reuse; kept: KeptTask } | undefined> {
  const wanted = new Set(keys);
  const matchCount = ({ key }: KeptTask): number => (key.instances ?? []).filter((each) => wanted.has(each)).length;
  const [kept] = earlier
    .filter((each) => matchCount(each) > 0 && !compareRecord('skip', each.key.versions, programs).some(dependsOnReads))
    .sort((a, b) => matchCount(b) - matchCount(a));
  if (!kept) return undefined;
  const readable = await readableInstances(pangu, kept);
  const byKey = new Map<string, number[]>();
  for (const [instance, key] of kept.key.instances!.entries())
    if (readable.has(instance)) byKey.get(key)?.push(instance) ?? byKey.set(key, [instance]);
  const keptInstances = keys.map((key) => byKey.get(key)?.shift());
  const reused = keptInstances.filter((keptInstance) => keptInstance !== undefined);
  if (reused.length === 0) return undefined;

  const renumber = (versions: KeptVersion[]): KeptVersion[] =>
    keptInstances.map((keptInstance) => (keptInstance === undefined ? false : versions[keptInstance]!));
  const outputs = kept.files.outputs.map((output) => output && { ...output, versions: renumber(output.versions) });
  const files = reused.map((keptInstance) => readable.get(keptInstance)!);
  const counts = {
    instances: reused.length,
    bytesOut: files.flat().reduce((sum, { size }) => sum + size, 0),
    recordsOut: files.reduce((sum, [file]) => sum + (file ? recordsOfVersion(file.version!) : 0), 0),
  };
  const toRun = rangesOf(keptInstances.flatMap((keptInstance, instance) => (keptInstance === undefined ? [instance] : [])));
  // What is known of the earlier table as a whole does not hold for this one.
  const some: KeptFiles = { directories: kept.files.directories, outputs };
  return { kept, reuse: await storeReuse(pangu, runId, task, some, { ...originOf(kept, programs), counts, toRun }) };
}

export async function storeReuse(
  pangu: PanguClient,
  runId: string,
  task: string,
  files: KeptFiles,
  reuse: Omit<Reuse, 'files' | 'empty'>,
): Promise<Reuse> {
  const empty = (files.outputs.find((output) => output !== null)?.versions ?? []).flatMap((version, i) => (version === null ? [i] : []));
  return {
    ...reuse,
    empty: rangesOf(empty),
    files: await storeIfLarge(pangu, `${jobDirectory(runId)}/${VERSION_LISTS_DIRECTORY}/${task}`, files),
  };
}

/** The instances that have succeeded and whose files all exist and have replicas, each with these files. */
async function readableInstances(pangu: PanguClient, { files, counts, failed = [] }: KeptTask): Promise<Map<number, FileStat[]>> {
  const outputs = await Promise.all(files.outputs.flatMap((output, position) => (output ? [findKeptFiles(pangu, files, position)] : [])));
  const readable = new Map<number, FileStat[]>();
  const hasFailed = new Set(failed);
  const destination = files.outputs[0]?.tree;
  const stock = destination === undefined ? undefined : await TreeStock.list(pangu, { ...files, destination });
  const check = async (instance: number): Promise<void> => {
    if (hasFailed.has(instance) || !outputs.every((output) => output.has(instance))) return;
    const own = outputs.flatMap((output) => output.get(instance) ?? []);
    for (const file of own) if (file.size > 0 && !(await hasReplicas(pangu, file.path))) return;
    if (stock && !stock.take(await readStored<TreeEntry[]>(pangu, own[0]!.path))) return;
    readable.set(instance, own);
    heartbeat();
  };
  await inParallel(Array(counts.instances).keys(), LOCATE_CONCURRENCY, check);
  return readable;
}
