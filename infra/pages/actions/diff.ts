import { pageUrl } from '../../../services/base/page-links.ts';
import { requireJob } from '../../operations/existing-job.ts';
import { startDiff } from '../../operations/trials.ts';
import { lines } from '../widgets.ts';
import type { Action } from './contract.ts';
import { assertIsShown } from './shown-run.ts';

/** `feitian job diff` */
export const diff: Action = async ({ client }, { id = '', run: runId }) => ({
  title: `Compare ${id}`,
  async propose() {
    const run = await requireJob(client, id);
    assertIsShown(run, runId);
    return {
      content: lines(["A job compares the trial's outputs with the published ones. It changes nothing."]),
      confirmation: {
        label: 'Start the comparison',
        basis: runId,
        async carryOut() {
          await startDiff(client, run);
          return pageUrl('job', { id, run: runId });
        },
      },
    };
  },
});
