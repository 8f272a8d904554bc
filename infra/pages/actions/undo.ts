import { setTimeout as delay } from 'node:timers/promises';
import type { WorkflowHandle } from '@temporalio/client';
import { pageUrl } from '../../../services/base/page-links.ts';
import type { UndoResult } from '../../../services/fuxi/trials-contract.ts';
import { jobDocumentOf } from '../../operations/existing-job.ts';
import { startUndo } from '../../operations/trials.ts';
import { describeFailure, explainFailure } from '../../temporal/failure.ts';
import { formatTime, quantity } from '../../terminal/units.ts';
import { undoneAtMs } from '../job/undone.ts';
import { lines, prose, table, warning } from '../widgets.ts';
import type { Action } from './contract.ts';

/** The job's page finds the undo in Temporal's list, which lags. */
const LIST_LAG_MS_MAX = 5_000;

/** `feitian job undo --run` */
export const undo: Action = async (actor, { id = '', run: runId }) => ({
  title: `Undo ${id}`,
  async propose() {
    const { client } = actor;
    const run = await client.workflow.getHandle(id, runId).describe();
    actor.assertMayControl(id, await jobDocumentOf(client, run));
    const preview = await resultOf(await startUndo(client, run, { preview: true }));
    const { publishedAtMs, outputs, cursors, notUndone } = preview;
    return {
      content: [
        lines([
          `These outputs${cursors > 0 ? ` and ${quantity(cursors, 'cursor')}` : ''} will be as they were before ${formatTime(publishedAtMs)}. What was made from them since turns stale.`,
        ]),
        table(
          'Outputs',
          ['Output', 'Returns to'],
          outputs.map(({ name, from }) => [name, prose(from ? `the output of the run ${from}` : 'what was there before, if anything')]),
        ),
        notUndone.map((effect) => warning(`Not taken back: ${effect}`)),
      ],
      confirmation: {
        label: 'Undo the run',
        basis: preview,
        async carryOut() {
          await resultOf(await startUndo(client, run));
          for (const untilMs = Date.now() + LIST_LAG_MS_MAX; Date.now() < untilMs && !(await undoneAtMs(client, run)); ) await delay(200);
          return pageUrl('job', { id, run: run.runId });
        },
      },
    };
  },
});

const resultOf = (handle: WorkflowHandle): Promise<UndoResult> =>
  handle.result().catch((error) => Promise.reject(new Error(describeFailure(explainFailure(error)))));
