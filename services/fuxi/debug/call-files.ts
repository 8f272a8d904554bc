/** The files that a failed call has read. */

import type { SplitsFile } from '../../datasets/contract.ts';
import { cursorPath } from '../connections-contract.ts';
import { jobDirectory } from '../contract.ts';
import { FAILED_JOBS_DIRECTORY, keptDirectoryOf, keptTaskDirectory } from '../core/reuse/kept-outputs.ts';
import type { FailedCall } from '../debug-contract.ts';
import { type FileRows, fileRowsPath, type NamedFile, SAVED_DIRECTORY } from '../files-contract.ts';

export type ReadStored = <Value extends object>(stored: Value | string) => Promise<Value>;

function listsOf({ request: { input, sideInputs = {}, fileInputs, isDivided }, instance }: FailedCall) {
  return {
    splits: [input, ...Object.values(sideInputs)].flatMap((each) => (each.kind === 'files' ? [each.splits] : [])),
    named: Object.values(fileInputs?.named ?? {}),
    rows: fileInputs?.rows && fileRowsPath(fileInputs.rows, isDivided === true, instance),
  };
}

export function planFilesOf(call: FailedCall): string[] {
  const [{ splits, named, rows }, { job, task, program, inputRights }] = [listsOf(call), call.request];
  const cursor = program.hasCursor && cursorPath(job.runId, task, 'given');
  return [...splits, ...named, rows, cursor, inputRights].filter((each) => typeof each === 'string');
}

/** The planned version of each input file, by its path. */
export async function inputVersionsOf(call: FailedCall, read: ReadStored): Promise<Map<string, string>> {
  const { splits, named, rows } = listsOf(call);
  const found = new Map<string, string>();
  for (const { files, versions } of await Promise.all(splits.map(read<SplitsFile>)))
    for (const [i, path] of files.entries()) found.set(path, versions?.[i] ?? '');
  const lists = [...(await Promise.all(named.map(read<NamedFile[]>))), rows ? (await read<FileRows>(rows)).files : []];
  for (const { path, version = '' } of lists.flat()) found.set(path, version);
  return found;
}

/** Where a file may be now. When a job ends, the files of its finished tasks move to those kept for later runs, or for a retry. */
export function locationsOf(path: string, { runId, quotaGroup, ...names }: FailedCall['request']['job']): string[] {
  const [, inside] = path.split(`${jobDirectory(runId)}/`);
  if (inside === undefined) return [path];
  const [task, ...rest] = inside.split('/').filter((part) => part !== SAVED_DIRECTORY);
  const kept = keptTaskDirectory(keptDirectoryOf({ ...names, quotaGroup: quotaGroup! }), runId, task!);
  return [path, [kept, ...rest].join('/'), `${FAILED_JOBS_DIRECTORY}/${runId}/${inside}`];
}
