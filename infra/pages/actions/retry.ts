import { pageUrl } from '../../../services/base/page-links.ts';
import { requireJob } from '../../operations/existing-job.ts';
import { assertMayRetry, forRetry, submittedJob } from '../../operations/rerun-job.ts';
import { submitJob } from '../../operations/submit-job.ts';
import { finalProgress } from '../../temporal/stored-overview.ts';
import { taskState } from '../job/task-state.ts';
import { command, hint, lines } from '../widgets.ts';
import type { Action } from './contract.ts';
import { jobFacts } from './job-facts.ts';
import { assertIsShown } from './shown-run.ts';

/** `feitian job retry --program old` */
export const retry: Action = async (actor, { id = '', run: runId }) => ({
  title: `Retry ${id}`,
  async propose() {
    const { client } = actor;
    const run = await requireJob(client, id);
    assertIsShown(run, runId);
    assertMayRetry(run);
    const { document, wasFresh } = await submittedJob(client, run);
    actor.assertMayControl(id, document);
    const progress = await finalProgress(client.workflow.getHandle(id, runId), runId);
    const unfinished = Object.keys(progress?.tasks ?? {}).filter(
      (name) => !['done', 'skipped'].includes(taskState(progress!, name, false)[0]),
    );
    return {
      content: [
        lines([
          document.pipeline
            ? 'The pipeline starts again, and skips its unchanged steps.'
            : `The job goes on with its unfinished tasks${unfinished.length > 0 ? `: ${unfinished.join(', ')}` : ''}.`,
          !document.pipeline && !progress?.isPublished && 'Finished tasks run again if their inputs may have changed.',
        ]),
        progress?.isPublished ? lines(['Its outputs are published already.']) : await jobFacts(actor, document),
        hint('It uses the programs that were sent with it. For edited ones: ', command('job', 'retry', id, '--program', 'new')),
      ],
      confirmation: {
        label: 'Retry the job',
        basis: runId,
        async carryOut() {
          const started = await submitJob(actor, id, forRetry(document, run, { wasFresh }), { source: run.memo?.source });
          return pageUrl('job', { id, run: started.firstExecutionRunId });
        },
      },
    };
  },
});
