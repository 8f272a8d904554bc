/**
 * The files that a program gets from Feitian are in `task/`, beside its working directory. In a sandbox that directory belongs to root.
 *
 *     task/inputs/<name>/   named inputs        files/<name>   the files of the current and the next batch
 *          tables/          a command's tables  out/<call>/    output files        checkpoint/
 */

import { chmodSync, closeSync, existsSync, fchmodSync, fstatSync, mkdirSync, openSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { tryOr } from '../../base/errors.ts';
import { assertScratchSpace } from '../../base/measure-disk.ts';
import { removeUntrusted } from '../../base/untrusted-files.ts';
import type { FileInput } from '../../datasets/files/input-files.ts';
import type { InputCounts } from '../../datasets/files/open-input.ts';
import { FuxiError } from '../contract.ts';
import type { Range } from '../core/plan/splits.ts';
import { bytesOfFiles, type FileRows, type FileSettings, fileRowsPath, type NamedFile } from '../files-contract.ts';
import { wholeFiles } from '../runner/input/whole-files.ts';
import { WORK_IN_IMAGE } from '../runner/isolation/enter-image.ts';
import type { AttemptAssignment } from '../runner/messages.ts';
import type { RunnerServices } from '../runner/runner-services.ts';

export const TASK_SUBDIRECTORIES = ['inputs', 'files', 'tables', 'out', 'checkpoint'] as const;
export type TaskSubdirectory = (typeof TASK_SUBDIRECTORIES)[number];

export const taskPath = ({ workDirectory }: { workDirectory: string }, kind: TaskSubdirectory, name = ''): string =>
  join(workDirectory, '../task', kind, name);

/** The same path as the program sees it. */
export const seenTaskPath = ({ image }: AttemptAssignment, services: RunnerServices, kind: TaskSubdirectory, name = ''): string =>
  taskPath(image ? { workDirectory: WORK_IN_IMAGE } : services, kind, name);

export const inputVariableOf = (name: string): string => `FEITIAN_INPUT_${name.toUpperCase()}`;

/** The variables that are the same for all attempts in a container. */
export function fileVariables(assignment: AttemptAssignment, services: RunnerServices): Record<string, string> {
  const named = Object.keys(assignment.fileInputs?.named ?? {}).map((name) => [
    inputVariableOf(name),
    seenTaskPath(assignment, services, 'inputs', name),
  ]);
  return {
    ...Object.fromEntries(named),
    ...(hasCheckpoints(assignment) && { FEITIAN_CHECKPOINT: seenTaskPath(assignment, services, 'checkpoint') }),
  };
}

export const hasCheckpoints = ({ saved, isDivided }: FileSettings): boolean => saved !== undefined && !isDivided;

export interface FileRow {
  name: string;
  size: number;
  path: string;
}

/** The path is relative, so that a result which repeats it is the same in every container. */
export const rowOfFile = ({ name, size }: NamedFile): FileRow => ({ name, size, path: taskPath({ workDirectory: '.' }, 'files', name) });

/** Undefined if the task's rows are not files. */
export async function readFileRows(
  { fileInputs, isDivided, instance }: AttemptAssignment,
  services: RunnerServices,
): Promise<FileRows | undefined> {
  const path = fileInputs?.rows && fileRowsPath(fileInputs.rows, isDivided === true, instance);
  return path ? JSON.parse(String(await (await services.pangu()).readFile(path))) : undefined;
}

/** Fetches those of the files that are not in `task/files`. */
export async function fetchRows(files: readonly NamedFile[], services: RunnerServices): Promise<void> {
  const pathOf = ({ name }: NamedFile): string => taskPath(services, 'files', name);
  await downloadFiles(
    await services.fileInput({ kind: 'file' }),
    files.filter((file) => !existsSync(pathOf(file))),
    pathOf,
  );
}

/** Fetches the input of a task without `batches`. */
export async function fetchAllRows({ files }: FileRows, services: RunnerServices, counts: InputCounts): Promise<FileRow[]> {
  await fetchRows(files, services);
  Object.assign(counts, { recordsIn: files.length, bytesIn: bytesOfFiles(files) });
  return files.map(rowOfFile);
}

/** Writes read-only copies. Local calls are synchronous, because a trip to the thread pool costs more than a small file. */
export async function downloadFiles(input: FileInput, files: readonly NamedFile[], pathOf: (file: NamedFile) => string): Promise<void> {
  const ranges = files.map(({ size }, i): Range => [i, 0, size]);
  const splits = { files: files.map(({ path }) => path), versions: files.map(({ version = '' }) => version), instances: [ranges] };
  const sources = wholeFiles(input.pieces(splits, 0));
  for (const file of files) {
    const path = pathOf(file);
    makeReadableDirectory(dirname(path));
    assertScratchSpace(dirname(path), file.size);
    const descriptor = openSync(path, 'wx');
    try {
      const { value: source } = await sources.next();
      if (source?.path === file.path)
        for await (const { block, start, end } of source.pieces) writeFileSync(descriptor, block.subarray(start, end));
      if (fstatSync(descriptor).size !== file.size)
        throw new FuxiError('InputCorrupt', `${file.path} has become shorter since the task was planned`);
      fchmodSync(descriptor, 0o444);
    } finally {
      closeSync(descriptor);
    }
  }
}

/** Also under a strict umask. */
export function makeReadableDirectory(path: string): void {
  const first = mkdirSync(path, { recursive: true });
  for (let each = path; first !== undefined && each.length >= first.length; each = dirname(each)) chmodSync(each, 0o755);
}

/** Only `out` can have entries that a program controls while the runner is root. */
export async function removeAttemptFiles(services: RunnerServices): Promise<void> {
  for (const kind of ['files', 'tables', 'out'] as const)
    for (const name of tryOr(() => readdirSync(taskPath(services, kind)), []))
      if (kind === 'out' && services.sandbox) await removeUntrusted(taskPath(services, kind, name));
      else rmSync(taskPath(services, kind, name), { recursive: true });
}
