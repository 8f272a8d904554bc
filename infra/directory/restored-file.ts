/**
 * What a restore records in a cluster's directory.
 *
 *     restoring/          exists until the restore has finished; `feitian up` refuses the directory
 *     restored.json       the id (`set`) and store (`from`) of the backup, and whether the deletion of expired data is still paused
 */
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { ignoreErrno } from '../../services/base/errno.ts';
import { replaceFile } from '../../services/base/replace-file.ts';
import { ClusterError } from '../errors.ts';

export const RESTORING_DIR = 'restoring';
const RESTORE_RECORD_FILE = 'restored.json';

export const restoredSchema = z.object({
  set: z.string(),
  from: z.string(),
  at: z.iso.datetime(),
  expiryPaused: z.boolean().optional(),
  /** The backup had paused workflows, so Temporal's pause feature must be enabled to resume them. */
  usesWorkflowPause: z.boolean().optional(),
});
export type RestoreRecord = z.output<typeof restoredSchema>;

export async function writeRestoreRecord(dir: string, restored: RestoreRecord): Promise<void> {
  await replaceFile(join(dir, RESTORE_RECORD_FILE), `${JSON.stringify(restored, undefined, 2)}\n`);
}

/** Undefined if the cluster was not restored. Roles that were started by hand have no directory. */
export async function readRestoreRecord(dir: string | undefined): Promise<RestoreRecord | undefined> {
  if (!dir) return undefined;
  const text = await readFile(join(dir, RESTORE_RECORD_FILE), 'utf8').catch(ignoreErrno('ENOENT'));
  return text === undefined ? undefined : restoredSchema.parse(JSON.parse(text));
}

/** Whether expired objects, items and database backups must be kept, because the cluster may have been restored to recover them. */
export async function isExpiryPaused(dir: string | undefined): Promise<boolean> {
  return (await readRestoreRecord(dir))?.expiryPaused === true;
}

/** Errors: BadConfig. */
export function assertNotRestoring(dir: string, verb = 'restore'): void {
  if (existsSync(join(dir, RESTORING_DIR)))
    throw new ClusterError('BadConfig', `a restore into ${dir} was interrupted: run the same "feitian ${verb}" again to continue`);
}
