import { pageUrl } from '../../../services/base/page-links.ts';
import { cancelJob, requireOpenJob } from '../../operations/cancel-job.ts';
import { jobDocumentOf } from '../../operations/existing-job.ts';
import { JOB_WORKFLOW_TYPE } from '../../temporal/job-schedules.ts';
import { lines } from '../widgets.ts';
import type { Action } from './contract.ts';
import { assertIsShown } from './shown-run.ts';

/** `feitian job cancel`. For a backfill, `job` names the calendar to return to. */
export const cancel: Action = async ({ client, assertMayControl }, { id = '', run: runId, job }) => ({
  title: `Cancel ${id}`,
  async propose() {
    const run = await requireOpenJob(client, id);
    assertIsShown(run, runId);
    const isJob = run.type === JOB_WORKFLOW_TYPE;
    // A child may also be controlled with the rights on its parent.
    if (isJob && !run.parentExecution) assertMayControl(id, await jobDocumentOf(client, run));
    return {
      content: lines([
        isJob
          ? "The job stops its attempts and removes its private files, so it can't be retried from where it was."
          : 'The backfill cancels its running jobs, and starts no more.',
        'What is published already stays.',
      ]),
      confirmation: {
        label: isJob ? 'Cancel the job' : 'Cancel the backfill',
        basis: runId,
        async carryOut() {
          await cancelJob(client, run);
          return isJob ? pageUrl('job', { id, run: runId }) : pageUrl('calendar', { job });
        },
      },
    };
  },
});
