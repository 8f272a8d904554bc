import type { Client, WorkflowHandle } from '@temporalio/client';
import type { Command } from 'commander';
import { describeDiff, describeUndo } from '../../../services/fuxi/core/diff/describe-diff.ts';
import type { TrialDiff, UndoResult } from '../../../services/fuxi/trials-contract.ts';
import { onTemporal } from '../../connect/temporal.ts';
import type { ClusterInfo } from '../../directory/cluster-file.ts';
import { jobDocumentOf, requireJob } from '../../operations/existing-job.ts';
import { promotionOf, resultOf, startDiff, startUndo } from '../../operations/trials.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { sanitizeText } from '../../terminal/sanitize.ts';
import { withWaitNotice } from '../../terminal/wait-notice.ts';
import { startAndFollow } from '../shared/start-workflow.ts';
import { verb } from '../shared/verb.ts';
import { confirmReplacing } from './confirm-replacing.ts';
import { followJob } from './follow-job.ts';
import { assertMayControl } from './may-control.ts';
import { type JobSource, warnOfOldSchedule } from './send-job.ts';
import { signerFor } from './sign-request.ts';
import { startJob } from './start-job.ts';

/** `feitian job diff`, `promote` and `undo`. */
export function registerTrials(job: Command): void {
  verb(job, 'diff <id>', 'what a trial would change: columns, rows and files, with examples', 'feitian job diff try1').run(
    onTemporal,
    async ({ client, cluster }, id: string) =>
      waitFor<TrialDiff>('for the comparison', await startDiff(client, await requireJob(client, id), signerFor(cluster))),
    (diff) => sanitizeText(describeDiff(diff)),
  );

  verb(job, 'promote <id>', 'publish the outputs of a trial, unless an input or a target has changed since', 'feitian job promote try1')
    .option('--wait', 'wait for the end, which it does anyway')
    .answer((id: string, options: VerbOptions) => {
      const start = async (client: Client, cluster: ClusterInfo) => {
        const run = await requireJob(client, id);
        const prepared = { document: await promotionOf(client, run), source: run.memo?.source as JobSource | undefined };
        await assertMayControl(cluster, id, await jobDocumentOf(client, run));
        await confirmReplacing({ client, cluster }, options.dir, prepared.document);
        await warnOfOldSchedule(client, prepared.document);
        return startJob({ client, cluster }, prepared, { id });
      };
      return startAndFollow({ ...options, wait: true }, start, followJob);
    });

  verb(
    job,
    'undo <id>',
    'restore all that a job has replaced, unless something else has written there since',
    'feitian job undo nightly-1a2b3c',
  )
    .option('--run <run-id>', 'an earlier run with the same id (default: the last one)')
    .option('--and-later', 'also undo the later runs of this job that have replaced its outputs')
    .option('--dry-run', 'only say what would happen')
    .run(
      onTemporal,
      async ({ client, cluster }, id: string, options: VerbOptions & { run?: string; dryRun?: boolean; andLater?: boolean }) => {
        const last = await requireJob(client, id);
        const run = options.run ? await client.workflow.getHandle(id, options.run).describe() : last;
        await assertMayControl(cluster, id, await jobDocumentOf(client, run));
        return waitFor<UndoResult>(
          'for the undo',
          await startUndo(client, run, { preview: options.dryRun, andLater: options.andLater }, signerFor(cluster)),
        );
      },
      (result) => sanitizeText(describeUndo(result)),
    );
}

const waitFor = <Result>(what: string, handle: WorkflowHandle): Promise<Result> => withWaitNotice(what, resultOf<Result>(handle));
