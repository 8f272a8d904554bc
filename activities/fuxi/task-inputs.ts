/** All files that a task reads from storage, with fingerprints that let a retry check whether the task's result is still valid. */
import { createHash } from 'node:crypto';
import { hasCode } from '../../services/base/errors.ts';
import type { Task } from '../../services/fuxi/core/job.ts';
import type { Fingerprints } from '../../services/fuxi/core/planned-job.ts';
import type { PanguClient } from '../../services/pangu/contract.ts';
import { findInput, type InputServices, type PlannedFile } from './find-input.ts';
import { findTableFiles, type TableFiles } from './find-tables.ts';

export interface TaskInputs {
  files: PlannedFile[];
  sideInputs: Record<string, PlannedFile[]>;
  /** The tables that are not those of earlier tasks. */
  tables: Record<string, TableFiles>;
  fingerprints: Fingerprints;
}

/** In base64 characters: 96 bits make a collision negligible and keep the plan small. */
const FINGERPRINT_LENGTH = 16;

/** Finds a task's main input, side inputs and tables, and fingerprints them. Failures: InputNotFound. */
export async function findTaskInputs(services: InputServices, task: Task): Promise<TaskInputs> {
  const { name, input, program } = task;
  const isCopy = 'operator' in program && program.operator === 'copy';
  const files = input.kind === 'files' ? await findInput(services, name, input.sources, isCopy) : [];
  const sideInputs: TaskInputs['sideInputs'] = {};
  for (const [side, { sources }] of Object.entries(task.sideInputs ?? {})) sideInputs[side] = await findInput(services, name, sources);

  const hashes = new Map<string, ReturnType<typeof createHash>>();
  const add = (source: string, identity: unknown[]): void => {
    hashes.set(source, (hashes.get(source) ?? createHash('sha256')).update(JSON.stringify(identity)));
  };
  const addFiles = (found: readonly PlannedFile[]): void => {
    for (const { pattern, path, size, version, changedAtMs } of found) add(pattern ?? path, [path, size, version, changedAtMs]);
  };
  addFiles([files, ...Object.values(sideInputs)].flat());
  const tables: TaskInputs['tables'] = {};
  for (const [table, source] of Object.entries(task.tables ?? {})) {
    if ('task' in source) continue;
    const { files, reading } = (tables[table] = await findTableFiles(services, name, source));
    // The files of a SQL table never change.
    if ('sqlTable' in source) add(`the table ${source.sqlTable}`, [reading, files.map(({ path }) => path)]);
    else addFiles(files);
  }
  for (const path of programFiles(task)) add(path, await programVersion(services.pangu, path));
  const fingerprints = [...hashes].map(([source, hash]) => [source, hash.digest('base64url').slice(0, FINGERPRINT_LENGTH)]);
  return { files, sideInputs, tables, fingerprints: Object.fromEntries(fingerprints) };
}

/** The files in Pangu that hold a task's code. The uploaded archive `programs` is left out, because its name is the hash of its content. */
function programFiles({ program, package: archive, image }: Task): string[] {
  const module = 'module' in program && program.module.startsWith('pangu://') ? program.module.split('#')[0] : undefined;
  return [archive, image, module].filter((path) => path !== undefined);
}

/** Returns the metadata that identifies a version of a program file. A missing file is not an error here: the attempt that needs it reports it. */
async function programVersion(pangu: PanguClient, path: string): Promise<unknown[]> {
  try {
    const { id, size, modifiedAtMs } = await pangu.stat(path);
    return [id, size, modifiedAtMs];
  } catch (error) {
    if (hasCode(error, 'ENOENT', 'ENOTDIR', 'EINVAL', 'ENAMETOOLONG')) return [];
    throw error;
  }
}
