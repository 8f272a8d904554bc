import { Context } from '@temporalio/activity';
import {
  BackupError,
  type Begun,
  claimStore,
  findSets,
  type LastBackup,
  openStore,
  readLastBackup,
  removeSet,
  writeJson,
} from '../../services/backup/client.ts';
import type { BackupStore } from '../../services/backup/contract.ts';
import { begunFile, OWNER_FILE } from '../../services/backup/core/sets.ts';
import { withHeartbeats } from '../heartbeats.ts';
import { takeRunLock } from '../run-lock.ts';
import { explainBegin } from './failures.ts';
import type { BackupServices } from './services.ts';

/** Nuwa node that names the workflow run that is making a backup. */
const LOCK_PATH = '/pangu/backup/running';
const LOCK_RETRY_MS = 1_000;

/**
 * Opens the store and starts a backup set (one backup of the whole cluster). A run that removes old sets would delete the chunks of another run's
 * unfinished set, as nothing references them yet. So this polls a lock until no other run holds it, then removes the unfinished sets of earlier runs.
 * A store that belongs to another cluster is refused, unless `takeOver` is set.
 */
export function createBeginBackup({ backupSources, isRunning, nuwa }: BackupServices) {
  return async function beginBackup({ to, set, takeOver }: { to: string; set: string; takeOver?: boolean }): Promise<void> {
    const { workflowId, runId } = Context.current().info.workflowExecution!;
    await withHeartbeats(async (beat) => {
      try {
        while (await takeRunLock({ nuwa, isRunning }, LOCK_PATH, { workflowId, runId })) {
          await beat.sleep(LOCK_RETRY_MS);
          beat.check();
        }
        const store = openStore(to);
        if (!takeOver) await assertMounted(store, to, await readLastBackup(nuwa));
        await claimStore(store, { cluster: backupSources.cluster, storage: await backupSources.storage() }, takeOver);
        await store.clearAbandoned(Date.now());
        for (const { set: other, manifest } of await findSets(store)) if (!manifest && other !== set) await removeSet(store, other);
        await writeJson(store, begunFile(set), { begunAt: new Date().toISOString() } satisfies Begun);
        await backupSources.assertShared?.(to, begunFile(set)).catch(async (error) => {
          await removeSet(store, set);
          throw error;
        });
      } catch (error) {
        throw explainBegin(error);
      }
    });
  };
}

/**
 * Fails if the backup disk is probably not mounted: the last backup went to this directory, which is now empty. Writing there would fill the wrong disk.
 * Errors: BadStore.
 */
async function assertMounted(store: BackupStore, to: string, last: LastBackup | undefined): Promise<void> {
  if (last?.goodAtMs === undefined || last.to !== to || (await store.has(OWNER_FILE))) return;
  const hint =
    'Is its disk mounted? With several hosts, all control hosts must share it. If its backups are lost for good, use --take-over to start again';
  throw new BackupError('BadStore', `${to} had backups, but is empty now. ${hint}`);
}
