/**
 * With `cache`, the journals and checkpoints of a task belong to its program and input. When a run ends before the task is complete, they move to the
 * job's kept directory, under a hash of both. The next run that plans the same work moves them into its own directory, so only one run has them.
 */

import { posix } from 'node:path';
import { ignoreCodes, tryOr } from '../../../services/base/errors.ts';
import { inParallel } from '../../../services/base/in-parallel.ts';
import { DAY_MS } from '../../../services/base/units.ts';
import type { UsedFiles } from '../../../services/fuxi/batch-contract.ts';
import { readsIn, recordedReads, recordReads } from '../../../services/fuxi/client.ts';
import { jobDirectory } from '../../../services/fuxi/contract.ts';
import type { Task } from '../../../services/fuxi/core/document/job.ts';
import type { SharedFiles } from '../../../services/fuxi/core/plan/task-settings.ts';
import type { Change } from '../../../services/fuxi/core/record/compare.ts';
import { compareRecord, dependsOnReads, HOUR } from '../../../services/fuxi/core/record/compare.ts';
import type { DependencyKey, Versions } from '../../../services/fuxi/core/record/dependency.ts';
import { isAmong } from '../../../services/fuxi/core/record/dependency.ts';
import { describeChanges } from '../../../services/fuxi/core/record/describe-changes.ts';
import { ownInputKeys } from '../../../services/fuxi/core/record/input-keys.ts';
import { upgradeSavedWork } from '../../../services/fuxi/core/record/upgrade.ts';
import type { EntryDescription } from '../../../services/fuxi/core/reuse/call-cache.ts';
import type { KeptScope } from '../../../services/fuxi/core/reuse/kept-outputs.ts';
import { VARIABLES } from '../../../services/fuxi/core/reuse/task-definition.ts';
import { attachmentsIn, keptWorkDirectory, SAVED_DIRECTORY, savedDirectory } from '../../../services/fuxi/files-contract.ts';
import { entriesOf } from '../../../services/pangu/client.ts';
import { type PanguClient, PanguError } from '../../../services/pangu/contract.ts';
import { hashOf } from '../hash.ts';
import { hashableEntries } from '../record/digests.ts';
import { uploadsIn, withFileNames } from '../record/explain-files.ts';
import { withReadFiles } from '../record/observe-calls.ts';
import { usedFilesOf, withUsedFiles } from '../record/observe-program.ts';
import type { ExaminedTask } from '../record/observe-task.ts';
import { presentOf } from '../record/observe-task.ts';
import { TASKS_AT_ONCE } from '../services.ts';
import { readProgramFiles } from './read-program-files.ts';

/** The file `description.json` among the saved work. */
interface Description {
  /** The run that has it, or had it last. */
  runId: string;
  /** Where it is kept between runs. */
  keptAt: string;
  versions: Versions;
  shared: SharedFiles;
  /** The hour that the program was told. */
  date?: string | undefined;
  /** Set if it becomes an entry of the call cache. */
  journal?: EntryDescription['journal'];
}

export interface WorkRequest {
  runId: string;
  task: Task;
  examined: Pick<ExaminedTask, 'versions' | 'programs'>;
  isFresh?: boolean | undefined;
  saving: NonNullable<KeptScope['saving']> & { shared: SharedFiles };
}

export const GOES_ON = 'it goes on from its saved work';
/** Long enough for a run that has failed before a weekend. */
const MENTIONED_MS = 3 * DAY_MS;

export const descriptionIn = (directory: string): string => `${directory}/description.json`;
/** The files of a tree, which the journals refer to, travel with them. */
const treeIn = (directory: string): string => `${directory}/tree`;

const remove = (pangu: PanguClient, path: string): Promise<void> => pangu.rm(path, { recursive: true, force: true, skipTrash: true });

async function readDescription(pangu: PanguClient, directory: string): Promise<Description | undefined> {
  const bytes = await pangu.readFile(descriptionIn(directory)).catch(ignoreCodes('ENOENT', 'EIO'));
  return bytes && tryOr(() => upgradeSavedWork<Description>(JSON.parse(String(bytes))), undefined);
}

async function move(pangu: PanguClient, from: string, to: string): Promise<void> {
  if (!(await pangu.stat(from).catch(ignoreCodes('ENOENT')))) return;
  await pangu.mkdir(posix.dirname(to), { recursive: true });
  await pangu.rename(from, to).catch(ignoreCodes('ENOENT'));
}

const hasWork = async (pangu: PanguClient, directory: string): Promise<boolean> =>
  (await entriesOf(pangu, directory)).some(({ path }) => /\/\d+$/.test(path));

// A call on files names its own inputs.
const ownFileKeys = (task: Task): DependencyKey[] => (task.batchFiles ? ownInputKeys(task) : []);

const keptPathOf = ({ task, examined, saving }: WorkRequest): string =>
  `${saving.prefix}.${task.name}.${hashOf(hashableEntries(examined.versions, ownFileKeys(task)).sort())}`;

function changesSince({ versions }: Description, { task, examined }: WorkRequest): Change[] {
  const isOwnFile = isAmong(ownFileKeys(task));
  return compareRecord('savedWork', versions, presentOf(examined)).filter((change) => !isOwnFile(change));
}

const dateOf = ({ variables: { FEITIAN_DATE: date, FEITIAN_HOUR: hour } = {} }: Task): string | undefined => date && `${date}T${hour}:00`;

/** Tells the user whether a run goes on from the task's recent saved work, or why not. It changes nothing. */
export async function describeSavedWork(pangu: PanguClient, request: WorkRequest): Promise<string | undefined> {
  const [{ task, examined }, keptAt] = [request, keptPathOf(request)];
  const withoutHash = (path: string): string => path.slice(0, path.lastIndexOf('.'));
  const all = await entriesOf(pangu, posix.dirname(keptAt), posix.basename(withoutHash(keptAt)));
  const own = all.filter(({ path }) => withoutHash(path) === withoutHash(keptAt)).sort((a, b) => b.modifiedAtMs - a.modifiedAtMs);
  const closest = own.find(({ path }) => path === keptAt) ?? own.find(({ modifiedAtMs }) => Date.now() - modifiedAtMs < MENTIONED_MS);
  const found = closest && (await readDescription(pangu, closest.path));
  if (!found) return undefined;
  const changes = changesSince(found, request);
  if (changes.length === 0) return closest.path === keptAt ? GOES_ON : undefined;
  const named = await withFileNames(changes, found.versions, examined.programs, uploadsIn(pangu));
  const hasOtherDate = found.date !== dateOf(task) && changes.every(isAmong([VARIABLES, HOUR]));
  const advice = hasOtherDate && found.date ? `; that work is for --date ${found.date}` : '';
  return `it does not go on from the saved work of an earlier run, because ${describeChanges(named)}${advice}`;
}

/** Prepares the directory of a task's saved work. Idempotent. @returns what the program had read, if there is work of an earlier run */
export async function takeSavedWork(pangu: PanguClient, request: WorkRequest): Promise<{ used: UsedFiles | undefined } | undefined> {
  const { runId, task, examined, isFresh, saving } = request;
  const keptAt = keptPathOf(request);
  const own = keptWorkDirectory(runId, task.name);
  const findValid = async (directory: string): Promise<Description | undefined> => {
    const found = await readDescription(pangu, directory);
    const isSame = found?.keptAt === keptAt && !changesSince(found, request).some(dependsOnReads);
    return isSame && (!isFresh || [runId, saving.continues].includes(found.runId)) ? found : undefined;
  };
  let found = await findValid(own);
  if (!found) {
    await remove(pangu, own);
    if (await findValid(keptAt)) await move(pangu, keptAt, own);
    else if (isFresh) await remove(pangu, keptAt);
    // Another run may have replaced it just before the move.
    if (!(found = await findValid(own))) await remove(pangu, own);
  }
  const isFound = found && (await hasWork(pangu, own));
  if (isFound && found!.runId !== runId) {
    await move(pangu, treeIn(own), attachmentsIn(savedDirectory(runId, task.name), 'files'));
    // The positions of the files may be others now.
    await remove(pangu, readsIn(own));
    await recordReads(pangu, own, usedFilesOf(examined.programs, found!.versions));
  }
  const description: Description = { runId, keptAt, versions: examined.versions, shared: saving.shared, date: dateOf(task) };
  if (found?.runId !== runId) await pangu.writeFile(descriptionIn(own), JSON.stringify(description), { parents: true });
  return isFound ? { used: await recordedReads(pangu, own) } : undefined;
}

/** Prepares the directory of work that no later run takes over, because it is kept as an entry of the call cache. Idempotent. */
export async function beginJournal(pangu: PanguClient, task: string, description: EntryDescription & Description): Promise<void> {
  const own = keptWorkDirectory(description.runId, task);
  await remove(pangu, own);
  await pangu.writeFile(descriptionIn(own), JSON.stringify(description), { parents: true });
}

async function narrowedVersions(pangu: PanguClient, directory: string, { versions, shared, journal }: Description): Promise<Versions> {
  const used = await recordedReads(pangu, directory);
  if (!journal) return withUsedFiles(pangu, shared, versions, used);
  return withReadFiles(versions, await readProgramFiles(pangu, shared), used);
}

/** Part of a run's clean-up. Idempotent. @param complete the tasks whose saved work no run needs @returns why some could not be kept */
export async function keepSavedWork(pangu: PanguClient, runId: string, complete: readonly string[] = []): Promise<string | undefined> {
  const tasks = (await entriesOf(pangu, `${jobDirectory(runId)}/${SAVED_DIRECTORY}`)).map(({ path }) => posix.basename(path));
  let problem: string | undefined;
  const keep = async (task: string): Promise<void> => {
    const own = keptWorkDirectory(runId, task);
    const found = await readDescription(pangu, own);
    if (!found || !(await hasWork(pangu, own))) return;
    const versions = found.runId === runId ? await narrowedVersions(pangu, own, found) : found.versions;
    await pangu.writeFile(descriptionIn(own), JSON.stringify({ ...found, versions }));
    await move(pangu, attachmentsIn(savedDirectory(runId, task), 'files'), treeIn(own));
    // Kept directories expire by their modification time.
    await pangu.utimes(own, { modifiedAtMs: Date.now() });
    await remove(pangu, found.keptAt);
    await move(pangu, own, found.keptAt);
  };
  await inParallel(
    tasks.filter((task) => !complete.includes(task)),
    TASKS_AT_ONCE,
    (task) =>
      keep(task).catch((error) => {
        if (!(error instanceof PanguError)) throw error;
        problem = error.reason;
      }),
  );
  return problem;
}
