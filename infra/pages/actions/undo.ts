import { setTimeout as delay } from 'node:timers/promises';
import { pageUrl } from '../../../services/base/page-links.ts';
import type { UndoResult } from '../../../services/fuxi/trials-contract.ts';
import { jobDocumentOf } from '../../operations/existing-job.ts';
import { resultOf, startUndo } from '../../operations/trials.ts';
import { formatTime, quantity } from '../../terminal/units.ts';
import { undoneAtMs } from '../job/undone.ts';
import { hiddenFields, lines, prose, table, warning } from '../widgets.ts';
import { checkbox } from './button.ts';
import type { Action } from './contract.ts';

/** The job's page finds the undo in Temporal's list, which lags. */
const LIST_LAG_MS_MAX = 5_000;

/** `feitian job undo --run` */
export const undo: Action = async (actor, { id = '', run: runId, later }) => ({
  title: `Undo ${id}`,
  inputs: [
    hiddenFields({ id, run: runId }),
    checkbox('also the later runs of this job that are in the way (--and-later)', 'later', { later }),
  ],
  async propose() {
    const { client } = actor;
    const run = await client.workflow.getHandle(id, runId).describe();
    actor.assertMayControl(id, await jobDocumentOf(client, run));
    const andLater = Boolean(later);
    const preview = await resultOf<UndoResult>(await startUndo(client, run, { preview: true, andLater }));
    const { publishedAtMs, outputs, cursors, laterRuns, laterJobs = [], notUndone } = preview;
    return {
      content: [
        lines([
          `These outputs will be as they were before ${formatTime(publishedAtMs)}. What was made from them since turns stale.`,
          ...(cursors > 0 ? ['The next run reads the undone changes from its source again.'] : []),
        ]),
        table(
          'Outputs',
          ['Output', 'Returns to'],
          outputs.map(({ name, from }) => [
            name,
            prose(from ? `the output of the run ${from}` : 'what was there before; it is removed if the run has created it'),
          ]),
        ),
        laterRuns > 0 && warning(`This also undoes ${quantity(laterRuns, 'later run')}: ${laterJobs.join(', ')}.`),
        notUndone.map((effect) => warning(`Not taken back: ${effect}`)),
      ],
      confirmation: {
        label: 'Undo the run',
        basis: preview,
        async carryOut() {
          await resultOf(await startUndo(client, run, { andLater }));
          for (const untilMs = Date.now() + LIST_LAG_MS_MAX; Date.now() < untilMs && !(await undoneAtMs(client, run)); ) await delay(200);
          return pageUrl('job', { id, run: run.runId });
        },
      },
    };
  },
});
