/**
 * Saves a running cluster to a backup store, part by part (the order matters: see services/backup/contract.ts), as one backup whose id is `set`.
 * Pangu's chunks are copied only if the document sets `files`; if some are missing, the backup ends as incomplete, and says why. A store that
 * belonged to another cluster is used only with `takeOver`. `LongWork` handles pause, rate limit and progress. If a worker dies, its activity is
 * retried and skips the parts that are already saved.
 *
 * A backup includes Temporal, and so this running workflow. In a cluster restored from that backup, the workflow resumes, and gets the failure type
 * RESTORED.
 */
import {
  ActivityCancellationType,
  ApplicationFailure,
  CancellationScope,
  isCancellation,
  proxyActivities,
  uuid4,
} from '@temporalio/workflow';
import type { Activities } from '../../activities/index.ts';
import { type Backup, type BackupResult, parseBackup, RESTORED, SAVE_STEPS, type SaveStep } from '../../services/backup/contract.ts';
import { backupDetails } from '../../services/backup/core/backup-details.ts';
import { BackupState } from '../../services/backup/core/backup-state.ts';
import { setName } from '../../services/backup/core/sets.ts';
import { longStepMs } from '../../services/base/long-state.ts';
import { invalidDocument } from '../invalid-document.ts';
import { LongWork } from '../long-work.ts';
import { rootCauseOf } from '../root-cause.ts';
import { retryUntilFixed } from './retry-until-fixed.ts';

/** Attempts per activity: Temporal retries those whose worker has died. The workflow handles other failures: see `retryUntilFixed`. */
const TRIES = 20;
/** During a pause, Pangu's deletion of chunks is held off for this long, and the hold is renewed every half hour. */
const HOLD_MS = 3_600_000;

const ACTIVITY_OPTIONS = {
  startToCloseTimeout: '1 day',
  heartbeatTimeout: '15 seconds',
  retry: { initialInterval: '500 milliseconds', maximumInterval: '30 seconds', maximumAttempts: TRIES },
} as const;
const { beginBackup, saveParts, endBackup, holdDeletions, reportBackup } = proxyActivities<Activities>(ACTIVITY_OPTIONS);
/** A cancelled step returns what it has copied before it ends, so wait for it. */
const { saveChunks } = proxyActivities<Activities>({
  ...ACTIVITY_OPTIONS,
  cancellationType: ActivityCancellationType.WAIT_CANCELLATION_COMPLETED,
});

export async function clusterBackup(document: unknown): Promise<BackupResult> {
  const { to, keep, files, bytesPerSecond, takeOver, user } = parseOrThrow(document);
  const state = new BackupState(setName(Date.now(), uuid4()), bytesPerSecond, Date.now());
  const longWork = new LongWork(state, { user, details: () => backupDetails(state.progress(), to), unit: 'bytes', recordsRate: false });
  const { set } = state;
  const hold = (forMs: number): Promise<void> =>
    holdDeletions.executeWithOptions({ summary: forMs > 0 ? 'hold deletions of chunks' : 'allow deletions of chunks' }, [{ set, forMs }]);

  /** Records the result for the backup alerts. Errors are ignored, because other alerts of the cluster then fire. */
  const report = (problem: string): Promise<void> =>
    CancellationScope.nonCancellable(() =>
      reportBackup.executeWithOptions({ summary: 'record the result' }, [{ to, set, problem }]).catch(() => {}),
    );

  const step = <T>(work: () => Promise<T>): Promise<T> =>
    retryUntilFixed(work, (reason) => {
      state.setRetryReason(reason);
      longWork.record();
    });

  const saveEverything = async (): Promise<BackupResult> => {
    await step(() => beginBackup.executeWithOptions({ summary: `begin ${set}` }, [{ to, set, takeOver }]));
    for (const name of Object.keys(SAVE_STEPS) as SaveStep[]) {
      const summary = `save ${SAVE_STEPS[name].join(' and ')}`;
      const saved = await step(async () => {
        await longWork.waitWhilePaused();
        return await saveParts.executeWithOptions({ summary }, [{ to, set, step: name, files }]);
      });
      for (const part of SAVE_STEPS[name]) state.recordPart(part, saved[part]!);
      longWork.record();
    }
    if (files) {
      for (let position = 0, count = 0, done = false; !done; count++) {
        const copied = await step(async () => {
          await longWork.holdWhilePaused(() => hold(HOLD_MS));
          const summary = `copy chunks, starting with number ${position + 1}`;
          const request = { to, set, position, stepMs: longStepMs(count), bytesPerSecond: state.rate };
          return await longWork.step(
            () => saveChunks.executeWithOptions({ summary }, [request]),
            (done) => {
              state.recordStep(done);
              longWork.record();
            },
          );
        });
        if (copied) ({ position, done } = copied);
      }
    }
    const { removed } = await step(() => endBackup.executeWithOptions({ summary: 'write the manifest' }, [{ to, set, files, keep }]));
    return { outcome: state.missingChunks > 0 ? 'incomplete' : 'done', set, bytes: state.bytes, missing: state.missingChunks, removed };
  };

  const main = async (): Promise<BackupResult> => {
    try {
      const result = await saveEverything();
      await report(state.missingReason);
      const removedNote = result.removed.length > 0 ? `older sets were removed: ${result.removed.join(', ')}` : '';
      longWork.end(result.outcome === 'done' ? 'done' : 'incomplete', state.missingReason || removedNote);
      return result;
    } catch (error) {
      const root = rootCauseOf(error);
      if (!(root instanceof ApplicationFailure) || root.type !== RESTORED) throw error;
      longWork.end('cancelled', root.message);
      return { outcome: 'restored', set, bytes: 0, missing: 0, removed: [] };
    }
  };

  try {
    return await longWork.main(main, {
      undo: async (error) => {
        if (!isCancellation(error)) await report(rootCauseOf(error).message);
      },
      cancelled: 'cancelled; the next backup removes the incomplete set',
    });
  } finally {
    // End the hold on chunk deletions now. Otherwise it would expire by itself within an hour.
    if (files) await CancellationScope.nonCancellable(() => hold(0).catch(() => {}));
  }
}

function parseOrThrow(document: unknown): Backup {
  const result = parseBackup(document);
  if (result.ok) return result.backup;
  throw invalidDocument('InvalidBackup', result.problems);
}
