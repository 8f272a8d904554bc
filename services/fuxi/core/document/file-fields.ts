/** Parses `files` in a task's inputs and in its output. */

import type { ReportProblem } from '../../../base/problems.ts';
import type { TableOptions } from '../../../datasets/contract.ts';
import { isOssPath } from '../../../datasets/core/object-path.ts';
import { LOCAL_FILES_MAX } from '../../files-contract.ts';
import { addOutput, fileOutput } from './connect-pipes.ts';
import type { TaskSpec } from './document-schema.ts';
import { isTableFormat } from './features.ts';
import { patternSource } from './inputs.ts';
import type { TableSource, Task } from './job.ts';
import { isStored } from './task-fields.ts';

/** With `batches: true`. A file is much more work than a row. */
const BATCH_FILES_DEFAULT = 64;

export function addFileInput(task: Task, port: string, files: string): void {
  task.inputs[port] = { kind: 'local', source: isStored(files) ? patternSource(files) : { kind: 'tree', task: files } };
}

/** What a query reads for `files`: the name of a task, or a pattern below it such as `extract/*.csv`. */
export function treeTableOf(
  files: string,
  { format, options }: { format?: string | undefined; options?: TableOptions | undefined },
): TableSource {
  const [writer, ...pattern] = files.split('/') as [string, ...string[]];
  return {
    kind: 'tree-table',
    writer,
    pattern: pattern.join('/'),
    ...(format && isTableFormat(format) && { format }),
    ...(options && { options }),
  };
}

export function addTree(task: Task, files: string, overwrite: boolean | undefined, at: string, refuse: ReportProblem): void {
  const refuseHere: ReportProblem = (_, message) => refuse(`${at}.files`, message);
  if (isOssPath(files)) refuseHere(at, 'must be a directory in Pangu; to write objects, "bind" the bucket and use an S3 client');
  const { directory } = fileOutput(
    { ...task, program: { kind: 'command', command: [] } },
    { filePattern: files, overwrite: false },
    at,
    refuseHere,
  );
  addOutput(task, { kind: 'files', directory, overwrite: overwrite ?? 'parts', isTree: true }, at, refuseHere);
}

/** Call when the task has its inputs. */
export function setFileBatches(task: Task, { batches }: TaskSpec, at: string, refuse: ReportProblem): void {
  if (task.inputs.input?.kind !== 'local' || !batches) return;
  task.batchFiles = batches === true ? BATCH_FILES_DEFAULT : batches;
  if (task.batchFiles > LOCAL_FILES_MAX) refuse(`${at}.batches`, `must be at most ${LOCAL_FILES_MAX} files`);
}
