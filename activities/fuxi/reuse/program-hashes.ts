/**
 * Hashes everything of a task that is not its input: its definition, its libraries and its program files. Skipping, retries and lineage compare these.
 * A plan has the hashes with all files. What is recorded afterwards has them with the files that the task has read.
 */
import { ignoreCodes } from '../../../services/base/errors.ts';
import { asWarnings, type Notes } from '../../../services/base/notes.ts';
import type { UsedFiles } from '../../../services/fuxi/batch-contract.ts';
import type { Program } from '../../../services/fuxi/contract.ts';
import { type Job, needsFiles, type Task } from '../../../services/fuxi/core/document/job.ts';
import { imageFileOf } from '../../../services/fuxi/core/images/reference.ts';
import type { Fingerprints } from '../../../services/fuxi/core/plan/planned-job.ts';
import type { SharedFiles } from '../../../services/fuxi/core/plan/task-settings.ts';
import { commandComparesTimes, isFreshClone, isSameCheckout, stampIn } from '../../../services/fuxi/core/reuse/file-order.ts';
import { changedNames } from '../../../services/fuxi/core/reuse/skipping.ts';
import { definitionOf, HOUR } from '../../../services/fuxi/core/reuse/task-definition.ts';
import { SOURCE_FILE } from '../../../services/fuxi/core/reuse/used-files.ts';
import type { PanguClient } from '../../../services/pangu/contract.ts';
import { hashOf } from '../hash.ts';
import { isUnnamedChange, type ProgramFiles, uploadOf } from './program-files.ts';
import { inlineFiles, joinFiles, NO_FILES, readProgramFiles, versionOf } from './read-program-files.ts';

/** The name of the fingerprint of a task's files. */
export const FILES = 'its files';
/** The name of the stamp of a task's files (file-order.ts). It begins with `ALWAYS` if the task compares times whatever it reads. */
const TIMES = 'its files or their modification times';
const ALWAYS = 'always ';
/** The names of hashes that stand for files which are not listed. */
const BUNDLES = ['its package', 'its image', 'its module', 'its programs'];

export interface TaskPrograms {
  /** By display name, such as `its query`, for messages like "… changed". */
  hashes: Fingerprints;
  files: ProgramFiles;
}

/** The programs of all tasks of a job, by task. `job` must be linked to its tables. @param unsent the files of its `programs`, if these may not be uploaded yet */
export async function jobPrograms(pangu: PanguClient, job: Job, unsent?: ProgramFiles): Promise<Record<string, TaskPrograms>> {
  const tasks = Object.values(job.tasks);
  const inline = inlineFiles(job.files);
  const sent = unsent ?? (await readProgramFiles(pangu, { programs: tasks.find((task) => task.programs && needsFiles(task))?.programs }));
  const shared = joinFiles(sent ?? NO_FILES, inline);
  const programs: Record<string, TaskPrograms> = {};
  for (const task of tasks) {
    const files = !needsFiles(task) ? NO_FILES : task.programs === undefined ? inline : shared;
    programs[task.name] = { files, hashes: await hashesOf(pangu, task, files, sent || !needsFiles(task) ? undefined : task.programs) };
  }
  return programs;
}

/** @param archive the files that were sent with the job, if they can't be listed */
async function hashesOf(pangu: PanguClient, task: Task, files: ProgramFiles, archive: string | undefined): Promise<Fingerprints> {
  const { program, image } = task;
  const module = program.kind === 'module' && program.module.startsWith('pangu://') ? program.module.split('#')[0] : undefined;
  const hashes: Fingerprints = {};
  for (const [i, path] of [task.package, imageFileOf(image), module, archive].entries())
    if (path !== undefined) hashes[BUNDLES[i]!] = await versionOf(pangu, path);
  const readsHour = Object.keys(hashes).length > 0 || image !== undefined || program.kind === 'command' || files.all.length === 0;
  for (const [name, part] of Object.entries(definitionOf(task, readsHour))) hashes[name] = hashOf(part);
  const stamp = needsFiles(task) ? stampIn(task.package ?? task.programs) : undefined;
  const isAlways = (task.package ?? archive) !== undefined || (program.kind === 'command' && commandComparesTimes(program.command));
  if (stamp && (isAlways || program.kind === 'command' || files.mayCompareTimes(undefined)))
    hashes[TIMES] = (isAlways ? ALWAYS : '') + stamp;
  return files.all.length > 0 ? { ...hashes, [FILES]: files.fingerprint() } : hashes;
}

/** The hashes that are compared as they are. Whether the others matter depends on what the task has read. */
export const withoutFiles = ({ [FILES]: _files, [HOUR]: _hour, [TIMES]: _times, ...others }: Fingerprints): Fingerprints => others;

export const alwaysComparesTimes = (hashes: Fingerprints): boolean => hashes[TIMES]?.startsWith(ALWAYS) === true;

const mayHaveComparedTimes = (earlier: Fingerprints, files: ProgramFiles): boolean =>
  alwaysComparesTimes(earlier) || files.mayCompareTimes(earlier[FILES]);

/** Whether an earlier run of a task may have compared times, and had another checkout than that of this stamp. */
export const hadOtherTimes = (earlier: Fingerprints, files: ProgramFiles, stamp: string | undefined, isAlways = false): boolean =>
  !isSameCheckout(stampIn(earlier[TIMES]), stamp) && (isAlways || mayHaveComparedTimes(earlier, files));

/** Tells the user what a skip assumes, if the earlier run had other modification times. */
export function notesOnTimes({ program }: Task, earlier: Fingerprints, { hashes, files }: TaskPrograms): Notes {
  const [before, now] = [stampIn(earlier[TIMES]), stampIn(hashes[TIMES])];
  if (before === undefined || before === now) return {};
  if (mayHaveComparedTimes(earlier, files))
    return isFreshClone(before)
      ? {}
      : asWarnings([
          'a fresh clone keeps the result of the checkout that ran this task. If a committed target was out of date there, but touched, submit with --fresh',
        ]);
  if (program.kind !== 'command' || isSameCheckout(before, now) || files.usedBy(earlier[FILES])?.ranges.length === 0) return {};
  return { notes: ['it opens none of the files that have changed. If it compares their modification times, give it "cache: false"'] };
}

/** The files that an earlier run of the task has read, their times, and its hour, as far as they have changed. */
export function changedFiles(earlier: Fingerprints, { hashes, files }: TaskPrograms): string[] {
  const [before, now] = [earlier[FILES], hashes[FILES]];
  const changed = before === now ? [] : before === undefined || now === undefined ? [FILES] : files.changedSince(before);
  // An edit says more than the time that it has changed.
  const isEdited = changed.length > 0 || BUNDLES.some((name) => earlier[name] !== hashes[name]);
  if (!isEdited && hadOtherTimes(earlier, files, stampIn(hashes[TIMES]), alwaysComparesTimes(hashes))) changed.push(TIMES);
  return earlier[HOUR] !== hashes[HOUR] && files.mayReadHour(before) ? [...changed, HOUR] : changed;
}

/** The names of all that has changed since the task had the hashes `earlier`. */
export const changesSince = (earlier: Fingerprints, present: TaskPrograms): string[] => [
  ...changedNames(withoutFiles(earlier), withoutFiles(present.hashes)),
  ...changedFiles(earlier, present),
];

/** Replaces a change such as "the list of its program files" by the names of the files, while the earlier upload exists. */
export async function withFileNames(
  changes: readonly string[],
  earlier: Fingerprints,
  { files }: TaskPrograms,
  readUpload: (path: string) => Promise<ProgramFiles | undefined>,
): Promise<string[]> {
  const upload = changes.some(isUnnamedChange) && uploadOf(earlier[FILES]!);
  const former = upload ? await readUpload(upload).catch(ignoreCodes('PermissionDenied', 'EACCES')) : undefined;
  const named = former ? files.differencesTo(former, earlier[FILES]!) : [];
  return changes.flatMap((change) => (isUnnamedChange(change) && named.length > 0 ? named : change));
}

export const uploadsIn =
  (pangu: PanguClient) =>
  (programs: string): Promise<ProgramFiles | undefined> =>
    readProgramFiles(pangu, { programs });

/** Narrows the hashes of a task that has run to the files that it has read. */
export async function withUsedFiles(
  pangu: PanguClient,
  shared: SharedFiles | undefined,
  hashes: Fingerprints,
  used: UsedFiles | undefined,
): Promise<Fingerprints> {
  const files = shared && used && hashes[FILES] !== undefined ? await readProgramFiles(pangu, shared) : undefined;
  // An archive of the user may have been replaced since the task was planned.
  return files && files.changedSince(hashes[FILES]!).length === 0
    ? { ...hashes, [FILES]: files.fingerprint(used, shared!.programs) }
    : hashes;
}

/** The scripts of a task that its hashes do not cover, because they are on the nodes. */
export const unhashedScripts = ({ program }: Task, { hashes, files }: TaskPrograms): string[] =>
  BUNDLES.some((name) => name in hashes)
    ? []
    : entryScripts(program).filter((script) => !files.all.some(({ path }) => path.endsWith(script)));

/** The scripts that a `run` names itself, such as `map.py` or `./count`. */
function entryScripts(program: Program): string[] {
  const entry = program.kind === 'function' ? program.function : program.kind === 'module' ? program.module : '';
  return (program.kind === 'command' ? program.command.join(' ').split(/[\s"';|&()<>=]+/) : [entry.replace(/#[^#]*$/, '')])
    .filter((word, i) => SOURCE_FILE.test(word) || (i === 0 && word.startsWith('./')))
    .map((word) => word.replace(/^\.\//, ''));
}
