import type { WorkflowExecutionDescription } from '@temporalio/client';
import type { BackfillProgress } from '../../../services/fuxi/backfill-contract.ts';
import { DEFAULT_GROUP } from '../../../services/fuxi/groups-contract.ts';
import { backfillId } from '../../operations/backfills.ts';
import { queryProgress } from '../../temporal/follow-workflow.ts';
import { hasEnded } from '../../temporal/running-workflows.ts';
import { findVisibleSchedule } from '../../temporal/visible-schedule.ts';
import { button } from '../actions/button.ts';
import type { Query, Viewer } from '../contract.ts';
import type { Content, Html } from '../html.ts';
import { badge, inRow, LIVE } from '../widgets.ts';

export const repairButton = (label: string, job: string, from?: string, to?: string): Html =>
  button('repair', label, { job, from, to, failed: 'on', missing: 'on', stale: 'on', downstream: 'on' });

/** Undefined also if the viewer may not see it. */
export async function openBackfill({ client }: Viewer, job: string): Promise<WorkflowExecutionDescription | undefined> {
  const found = await client.workflow
    .getHandle(backfillId(job))
    .describe()
    .catch(() => undefined);
  return hasEnded(found?.status.name) ? undefined : found;
}

/** The buttons of a scheduled job, and its running backfill. */
export async function renderControls(viewer: Viewer, { job = '', group }: Query): Promise<Content> {
  const schedule = await findVisibleSchedule(viewer.client, job);
  if (!schedule || (group !== undefined && group !== (schedule.document.quotaGroup ?? DEFAULT_GROUP))) return undefined;
  const backfill = await openBackfill(viewer, job);
  if (!backfill) return inRow(button('run', 'Run…', { job }), repairButton('Repair days…', job));
  const { workflowId: id, runId: run } = backfill;
  const progress = await queryProgress<BackfillProgress>(viewer.client.workflow.getHandle(id, run));
  return [
    inRow(
      badge('running', 'A backfill is running'),
      progress && `${progress.done} of ${progress.dates} done`,
      button('cancel', 'Cancel…', { id, run, job }),
    ),
    LIVE,
  ];
}
