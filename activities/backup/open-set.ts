import { ApplicationFailure } from '@temporalio/activity';
import { BackupError, openStore } from '../../services/backup/client.ts';
import { type BackupStore, RESTORED } from '../../services/backup/contract.ts';
import { begunFile, manifestFile, OWNER_FILE } from '../../services/backup/core/sets.ts';
import type { BackupServices } from './services.ts';

/**
 * Opens the store at `to` for the unfinished backup with the id `set`. Errors: PlaceFailed (store unavailable), NotStored (backup deleted), RESTORED.
 * A backup's copy of Temporal contains the backup's own running workflow, which resumes in a restored cluster; RESTORED stops it. `begunFile` marks a
 * backup that has started, and `OWNER_FILE` a store that is in use.
 */
export async function openSet({ backupSources }: Pick<BackupServices, 'backupSources'>, to: string, set: string): Promise<BackupStore> {
  const store = openStore(to);
  if ((await backupSources.restoredFrom()) === set)
    throw failure(RESTORED, 'this cluster was restored from this backup, which is finished');
  if ((await store.has(begunFile(set))) || (await store.has(manifestFile(set)))) return store;
  if (!(await store.has(OWNER_FILE))) throw new BackupError('PlaceFailed', `${to} is empty. Is its disk mounted?`);
  throw failure('NotStored', `the set ${set} is no longer in ${to}; somebody deleted it while it was written`);
}

const failure = (type: string, message: string): ApplicationFailure => ApplicationFailure.create({ nonRetryable: true, type, message });
