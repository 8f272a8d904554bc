/** Parses `files` in a task's inputs and in its output. */

import type { ReportProblem } from '../../../base/problems.ts';
import { isOssPath } from '../../../datasets/core/object-path.ts';
import { isOutsidePath } from '../../../datasets/core/outside-path.ts';
import { type At, LOCAL_FILES_MAX } from '../../files-contract.ts';
import { addOutput, fileOutput } from './connect-pipes.ts';
import type { TaskSpec } from './document-schema.ts';
import { isDivided, readsTables, type Task } from './job.ts';
import { ANY_PATH } from './task-fields.ts';
import { hasOwnProcess } from './task-options.ts';

/** With `batches: true`. A file is much more work than a row. */
const BATCH_FILES_DEFAULT = 64;
const ONLY_PROGRAMS = 'are for functions and commands, which open them; to read or write a table, use "path"';

export function addFileInput(
  task: Task,
  port: string,
  { files, at: _, ...others }: { files: string; at?: At },
  at: string,
  refuse: ReportProblem,
): void {
  if (!hasOwnProcess(task.program)) return refuse(`${at}.files`, ONLY_PROGRAMS);
  for (const field of Object.keys(others)) refuse(`${at}.${field}`, 'is not for "files", which the program gets as they are');
  if (port === 'input' && !readsTables(task.program))
    refuse(at, 'is a table of files; give the command "stdin": "csv" or "json", or name the files in "inputs" to get a directory');
  task.fileInputs = { ...task.fileInputs, [port]: ANY_PATH.test(files) || isOutsidePath(files) ? { filePattern: files } : { task: files } };
}

export function addTree(
  task: Task,
  { files, at: _, overwrite, ...others }: { files: string; at?: At; overwrite?: boolean },
  at: string,
  refuse: ReportProblem,
): void {
  const refuseHere: ReportProblem = (_, message) => refuse(`${at}.files`, message);
  if (!hasOwnProcess(task.program)) refuseHere(at, ONLY_PROGRAMS);
  if (isOssPath(files)) refuseHere(at, 'must be a directory in Pangu; to write objects, "bind" the bucket and use an S3 client');
  for (const field of Object.keys(others)) refuse(`${at}.${field}`, 'is not for "files", which are published as they are');
  const { directory } = fileOutput({ ...task, program: { command: [] } }, { filePattern: files, overwrite: false }, at, refuseHere);
  addOutput(task, { kind: 'files', directory, overwrite: overwrite ?? 'parts', isTree: true }, at, refuseHere);
}

/** Call when the task has its inputs. */
export function setFileBatches(task: Task, { batches }: TaskSpec, at: string, refuse: ReportProblem): void {
  if (!task.fileInputs?.input) return;
  if (!batches && task.mayFail && !task.forEach) refuse(`${at}.mayFail`, 'needs "batches" to leave out single files');
  if (!batches) return;
  task.batchFiles = batches === true ? BATCH_FILES_DEFAULT : batches;
  if (task.batchFiles > LOCAL_FILES_MAX) refuse(`${at}.batches`, `must be at most ${LOCAL_FILES_MAX} files`);
  if (!isDivided(task))
    refuse(`${at}.batches`, 'divides files by time, so leave out "instances" and "gang"; "atOnce" limits the containers');
}
