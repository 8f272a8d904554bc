/** The activities of `fuxiUndo`. */

import { activityInfo } from '@temporalio/activity';
import { reasonOf } from '../../../services/base/errors.ts';
import { parseJob } from '../../../services/fuxi/core/document/document.ts';
import { irreversibleEffects } from '../../../services/fuxi/core/document/effects.ts';
import type { Job } from '../../../services/fuxi/core/document/job.ts';
import { FAILED_JOBS_DIRECTORY } from '../../../services/fuxi/core/reuse/kept-outputs.ts';
import type { UndoRequest, UndoResult } from '../../../services/fuxi/trials-contract.ts';
import { outputName } from '../../../services/lineage/core/locations.ts';
import type { JournalEntry, UndoChange } from '../../../services/lineage/publish-contract.ts';
import type { JobRecord } from '../../../services/shennong/jobs-contract.ts';
import { withHeartbeats } from '../../heartbeats.ts';
import { asJobFailure, participantCode, refuse } from '../failures.ts';
import type { FoundRun, FuxiServices } from '../services.ts';
import { admitRequest } from './admit-request.ts';
import { otherRunsOf } from './stored-trial.ts';

interface UndoPlan {
  runIds: string[];
  result: UndoResult;
  /** Set if no earlier run has published these outputs for the same period, which must then stop counting as done. */
  record?: JobRecord | undefined;
}

function whyNothing({ status }: FoundRun, job: Job | undefined): string {
  if (job?.trial) return 'it is a trial';
  if (job?.keepReplacedMs === 0) return 'it has "keepReplaced": "0s"';
  return `${status === 'succeeded' ? 'it has no output in the cluster' : 'it ended before it published'}, or ran on a release without undo`;
}

export function createUndo(services: FuxiServices) {
  /** The retry of a failed export has not published by itself. */
  async function findEntries(id: string, run: FoundRun): Promise<JournalEntry[]> {
    const otherRuns = otherRunsOf(services);
    const [entries, { retryOf }] = [await otherRuns.journalOf(id, run), run.document];
    const retried = entries.length === 0 && typeof retryOf === 'string' && (await otherRuns.findRun(id, retryOf));
    return retried && retried.identity.quotaGroup === run.identity.quotaGroup ? findEntries(id, retried) : entries;
  }

  return {
    /** Failures: CannotUndo, and those of `admitRequest`. */
    async planUndo(request: UndoRequest): Promise<UndoPlan> {
      const { run, assertMay } = await admitRequest(services, request);
      const [{ job, preview = false }, { runId, identity, document }, parsed] = [request, run, parseJob(run.document)];
      if (document.partOf)
        throw refuse('CannotUndo', `${job} is a step of the pipeline ${document.partOf}; undo the job of the whole pipeline`);
      const entries = await withHeartbeats(() => findEntries(job, run));
      const notUndone = parsed.ok && !parsed.job.trial ? irreversibleEffects(parsed.job) : [];
      if (entries.length === 0) {
        const why = whyNothing(run, parsed.ok ? parsed.job : undefined);
        throw refuse(
          'CannotUndo',
          `${job} has nothing to undo: ${why}${notUndone.map((effect) => `. No undo takes back ${effect}`).join('')}`,
        );
      }
      // If several steps have one output, the first has replaced what comes back.
      const outputs = [...new Map(entries.flatMap((entry) => entry.outputs).map((each) => [outputName(each.output), each]))];
      assertMay(
        'write',
        outputs.map(([, { output }]) => output),
      );
      const wasDone = outputs.every(([, { replaces }]) => replaces?.job === identity.name && replaces.period === identity.period);
      return {
        runIds: entries.map((entry) => entry.runId),
        result: {
          job,
          runId,
          isPreview: preview,
          publishedAtMs: entries[0]!.publishedAt.getTime(),
          outputs: outputs.map(([name, { replaces }]) => ({ name, from: replaces?.workflowId })),
          cursors: entries[0]!.cursors,
          notUndone,
        },
        record: wasDone
          ? undefined
          : { ...identity, workflowId: job, runId, outcome: 'cancelled', atMs: Date.now(), reason: 'it was undone' },
      };
    },

    /** Idempotent. Failures: CannotUndo, StorageFailed. */
    async commitUndo({ runId, ...undo }: UndoChange & { runId: string }): Promise<void> {
      try {
        await withHeartbeats(() => services.pangu.publish(activityInfo().workflowExecution!.runId, [], { undo }));
        // A retry must not export what is undone.
        await services.pangu.rm(`${FAILED_JOBS_DIRECTORY}/${runId}`, { recursive: true, force: true, skipTrash: true });
      } catch (error) {
        if (participantCode(error) === 'RolledBack') return;
        throw participantCode(error) ? refuse('CannotUndo', reasonOf(error)) : asJobFailure(error, 'undoing');
      }
    },
  };
}
