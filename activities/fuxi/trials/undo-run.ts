/** The activities of `fuxiUndo`. */

import { activityInfo } from '@temporalio/activity';
import { reasonOf } from '../../../services/base/errors.ts';
import { parseJob } from '../../../services/fuxi/core/document/document.ts';
import { irreversibleEffects } from '../../../services/fuxi/core/document/effects.ts';
import type { Job } from '../../../services/fuxi/core/document/job.ts';
import { FAILED_JOBS_DIRECTORY } from '../../../services/fuxi/core/reuse/kept-outputs.ts';
import type { RunIdentity } from '../../../services/fuxi/core/schedule/run-identity.ts';
import type { EarlierRun } from '../../../services/fuxi/progress-contract.ts';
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
  /** For the runs whose period no earlier run had published, and which must stop counting as done. */
  records: JobRecord[];
}

/** Each has a record in the workflow's history. */
const LATER_RUNS_MAX = 1_000;

/** By name. If several publications have one output, the first has replaced what comes back. */
const outputsOf = (entries: readonly JournalEntry[]) => [
  ...new Map(entries.flatMap((entry) => entry.outputs).map((each) => [outputName(each.output), each])),
];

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
      if (request.andLater && document.pipeline) throw refuse('CannotUndo', 'the runs of a pipeline are undone one by one');
      const later = request.andLater ? await otherRunsOf(services).laterEntries(entries[0]!) : [];
      if (later.length > LATER_RUNS_MAX)
        throw refuse(
          'CannotUndo',
          `more than ${LATER_RUNS_MAX} later runs are in the way; begin with ${later[LATER_RUNS_MAX]!.run.workflowId}`,
        );
      const outputs = outputsOf([...later, ...entries]);
      assertMay(
        'write',
        outputs.map(([, { output }]) => output),
      );
      const restored = new Map(outputs);
      const recordOf = (ended: RunIdentity & EarlierRun, own: readonly JournalEntry[]): JobRecord[] =>
        outputsOf(own)
          .map(([name]) => restored.get(name)!.replaces)
          .every((earlier) => earlier?.job === ended.name && earlier.period === ended.period)
          ? []
          : [{ ...ended, outcome: 'cancelled', atMs: Date.now(), reason: 'it was undone', facts: { mayHavePublished: false } }];
      return {
        runIds: [...later, ...entries].map((entry) => entry.run.runId),
        result: {
          job,
          runId,
          isPreview: preview,
          publishedAtMs: entries[0]!.publishedAt.getTime(),
          outputs: outputs.map(([name, { replaces }]) => ({ name, from: replaces?.workflowId })),
          cursors: entries[0]!.cursors,
          laterRuns: later.length,
          laterJobs: later.map((entry) => entry.run.workflowId),
          notUndone,
        },
        records: [
          ...recordOf({ ...identity, workflowId: job, runId }, entries),
          ...later.flatMap((entry) => recordOf({ ...identity, ...entry.run }, [entry])),
        ],
      };
    },

    /** Idempotent. Failures: CannotUndo, StorageFailed. */
    async commitUndo({ runId, ...undo }: UndoChange & { runId: string }): Promise<void> {
      try {
        await withHeartbeats(() => services.pangu.publish(activityInfo().workflowExecution!.runId, [], { undo }));
        // A retry must not export what is undone.
        for (const id of new Set([runId, ...undo.runIds]))
          await services.pangu.rm(`${FAILED_JOBS_DIRECTORY}/${id}`, { recursive: true, force: true, skipTrash: true });
      } catch (error) {
        if (participantCode(error) === 'RolledBack') return;
        throw participantCode(error) ? refuse('CannotUndo', reasonOf(error)) : asJobFailure(error, 'undoing');
      }
    },
  };
}
