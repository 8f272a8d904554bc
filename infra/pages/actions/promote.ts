import { pageUrl } from '../../../services/base/page-links.ts';
import { summarizeOutput } from '../../../services/fuxi/core/diff/describe-diff.ts';
import { jobDocumentOf, requireJob } from '../../operations/existing-job.ts';
import { submitJob } from '../../operations/submit-job.ts';
import { promotionOf, resultOf, startTrialCheck } from '../../operations/trials.ts';
import { findVisibleSchedule } from '../../temporal/visible-schedule.ts';
import { lastComparison } from '../job/diff.ts';
import { command, facts, hint, lines } from '../widgets.ts';
import type { Action } from './contract.ts';
import { jobFacts } from './job-facts.ts';
import { assertIsShown } from './shown-run.ts';

/** `feitian job promote` */
export const promote: Action = async (actor, { id = '', run: runId }) => ({
  title: `Promote ${id}`,
  async propose() {
    const { client } = actor;
    const run = await requireJob(client, id);
    assertIsShown(run, runId);
    const [tried, document, last] = await Promise.all([jobDocumentOf(client, run), promotionOf(client, run), lastComparison(client, run)]);
    actor.assertMayControl(id, tried);
    await resultOf(await startTrialCheck(client, run));
    const schedule = await findVisibleSchedule(client, document.name as string);
    return {
      content: [
        lines(["The trial's outputs are published as they are. So far, no input or target in the cluster has changed since the trial."]),
        await jobFacts(actor, document),
        facts({
          Changes:
            last.kind === 'done'
              ? lines(last.diff.outputs.map((output) => `${output.name}: ${summarizeOutput(output)}`))
              : 'not compared yet',
        }),
        schedule &&
          hint(`The schedule of ${schedule.name} keeps its own document and programs. To change those: `, command('job', 'apply', 'FILE')),
      ],
      confirmation: {
        label: 'Publish the outputs',
        basis: runId,
        async carryOut() {
          const started = await submitJob(actor, id, { ...document, user: actor.user ?? tried.user }, { source: run.memo?.source });
          return pageUrl('job', { id, run: started.firstExecutionRunId });
        },
      },
    };
  },
});
