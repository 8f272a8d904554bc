/** All files that a task reads from storage, with fingerprints that let a retry check whether the task's result is still valid. */
import { createHash } from 'node:crypto';
import { hasCode } from '../../services/base/errors.ts';
import type { Task } from '../../services/fuxi/core/job.ts';
import type { Fingerprints } from '../../services/fuxi/core/planned-job.ts';
import type { PanguClient } from '../../services/pangu/contract.ts';
import { findInput, type InputServices, type PlannedFile } from './find-input.ts';

export interface TaskInputs {
  files: PlannedFile[];
  sideInputs: Record<string, PlannedFile[]>;
  fingerprints: Fingerprints;
}

/** In base64 characters: 96 bits make a collision negligible and keep the plan small. */
const FINGERPRINT_LENGTH = 16;

/** Finds a task's main input and side inputs (extra files that each instance reads in full), and fingerprints them. Failures: InputNotFound. */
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
  for (const { pattern, path, size, version, changedAtMs } of [files, ...Object.values(sideInputs)].flat())
    add(pattern ?? path, [path, size, version, changedAtMs]);
  for (const path of programFiles(task)) add(path, await programVersion(services.pangu, path));
  const fingerprints = [...hashes].map(([source, hash]) => [source, hash.digest('base64url').slice(0, FINGERPRINT_LENGTH)]);
  return { files, sideInputs, fingerprints: Object.fromEntries(fingerprints) };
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
