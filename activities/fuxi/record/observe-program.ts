/**
 * Observes all of a task that is not its input: its definition, its libraries and its program files. A plan has the versions with all files. What is
 * recorded afterwards has them with the files that the task has read.
 */

import { withoutUndefined } from '../../../services/base/without-undefined.ts';
import type { UsedFiles } from '../../../services/fuxi/batch-contract.ts';
import type { Program } from '../../../services/fuxi/contract.ts';
import type { Job, Task } from '../../../services/fuxi/core/document/job.ts';
import { needsFiles } from '../../../services/fuxi/core/document/job.ts';
import { imageFileOf } from '../../../services/fuxi/core/images/reference.ts';
import type { SharedFiles } from '../../../services/fuxi/core/plan/task-settings.ts';
import { ALWAYS, BUNDLES, FILE_TIMES, FILES } from '../../../services/fuxi/core/record/compare.ts';
import type { Dependency, DependencyKey, Versions } from '../../../services/fuxi/core/record/dependency.ts';
import { versionEntries } from '../../../services/fuxi/core/record/dependency.ts';
import { checkoutIdIn, commandComparesTimes } from '../../../services/fuxi/core/reuse/file-order.ts';
import { definitionOf } from '../../../services/fuxi/core/reuse/task-definition.ts';
import { SOURCE_FILE } from '../../../services/fuxi/core/reuse/used-files.ts';
import type { PanguClient } from '../../../services/pangu/contract.ts';
import { hashOf } from '../hash.ts';
import type { ProgramFiles } from '../reuse/program-files.ts';
import { inlineFiles, joinFiles, NO_FILES, readProgramFiles, versionOf } from '../reuse/read-program-files.ts';

export interface TaskPrograms {
  versions: Versions;
  files: ProgramFiles;
  isMirror?: boolean | undefined;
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
    const archive = sent || !needsFiles(task) ? undefined : task.programs;
    programs[task.name] = { files, versions: await observeProgram(pangu, task, files, archive), isMirror: task.program.kind === 'mirror' };
  }
  return programs;
}

/** @param archive the files that were sent with the job, if they can't be listed */
async function observeProgram(pangu: PanguClient, task: Task, files: ProgramFiles, archive: string | undefined): Promise<Versions> {
  const { program, image } = task;
  const module = program.kind === 'module' && program.module.startsWith('pangu://') ? program.module.split('#')[0] : undefined;
  const bundles: Versions = withoutUndefined({
    'package:': task.package,
    'image:': imageFileOf(image),
    'module:': module,
    'archive:': archive,
  });
  const versions: Versions = {};
  for (const [key, path] of versionEntries(bundles)) versions[key] = await versionOf(pangu, path);

  const readsHour = Object.keys(bundles).length > 0 || image !== undefined || program.kind === 'command' || files.all.length === 0;
  for (const [key, part] of Object.entries(definitionOf(task, readsHour))) versions[key as DependencyKey] = hashOf(part);

  const checkoutId = needsFiles(task) ? checkoutIdIn(task.package ?? task.programs) : undefined;
  const isAlways = (task.package ?? archive) !== undefined || (program.kind === 'command' && commandComparesTimes(program.command));
  if (checkoutId && (isAlways || program.kind === 'command' || files.mayCompareTimes(undefined)))
    versions[FILE_TIMES] = (isAlways ? ALWAYS : '') + checkoutId;
  if (files.all.length > 0) versions[FILES] = files.fingerprint();
  return versions;
}

/** Narrows the record of a task that has run to the files that it has read. */
export async function withUsedFiles(
  pangu: PanguClient,
  shared: SharedFiles | undefined,
  versions: Versions,
  used: UsedFiles | undefined,
): Promise<Versions> {
  const all = versions[FILES];
  const files = shared && used && all !== undefined ? await readProgramFiles(pangu, shared) : undefined;
  // An archive of the user may have been replaced since the task was planned.
  if (!files || files.changedSince(all!).length > 0) return versions;
  return { ...versions, [FILES]: files.fingerprint(used, shared!.programs) };
}

/** Which of the present files the recorded run has read. */
export const usedFilesOf = ({ files }: TaskPrograms, recorded: Versions): UsedFiles | undefined => files.usedBy(recorded[FILES]);

/** The scripts of a task that its record does not cover, because they are on the nodes. */
export function unversionedScripts({ program }: Task, { versions, files }: TaskPrograms): Dependency[] {
  if (BUNDLES.some((key) => key in versions)) return [];
  const missing = entryScripts(program).filter((script) => !files.all.some(({ path }) => path.endsWith(script)));
  return missing.map((id) => ({ kind: 'programFile', id }));
}

/** The scripts that a `run` names itself, such as `map.py` or `./count`. */
function entryScripts(program: Program): string[] {
  const entry = program.kind === 'function' ? program.function : program.kind === 'module' ? program.module : '';
  return (program.kind === 'command' ? program.command.join(' ').split(/[\s"';|&()<>=]+/) : [entry.replace(/#[^#]*$/, '')])
    .filter((word, i) => SOURCE_FILE.test(word) || (i === 0 && word.startsWith('./')))
    .map((word) => word.replace(/^\.\//, ''));
}
