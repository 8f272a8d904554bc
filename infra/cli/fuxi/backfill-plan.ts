/** Asks the cluster for the plan of a backfill, and shows it. */

import { setTimeout as delay } from 'node:timers/promises';
import { ApplicationFailure, type Client, type WorkflowHandle } from '@temporalio/client';
import {
  type Backfill,
  type BackfillPlan,
  type BackfillProgress,
  FUXI_BACKFILL_PLAN,
  type RepairPlan,
} from '../../../services/fuxi/backfill-contract.ts';
import { explainFailure } from '../../temporal/failure.ts';
import { lastProgress } from '../../temporal/follow-workflow.ts';
import { workflowSummary } from '../../temporal/workflow-summary.ts';
import { UsageError } from '../../terminal/action.ts';
import { sanitizeText } from '../../terminal/sanitize.ts';
import { renderTable } from '../../terminal/table.ts';
import { withWaitNotice } from '../../terminal/wait-notice.ts';
import { shortId, startWorkflow } from '../shared/start-workflow.ts';

const NOTES_SHOWN_MAX = 20;
/** A command without `--wait` returns after this long, also if no worker plans its backfill. */
const NOTES_WAIT_MS = 10_000;

export async function askPlan(client: Client, request: Backfill): Promise<BackfillPlan> {
  const { name } = request.job;
  const handle = await startWorkflow(client, FUXI_BACKFILL_PLAN, shortId('plan-backfill', name), request, {
    staticSummary: workflowSummary(FUXI_BACKFILL_PLAN, name),
  });
  return withWaitNotice('for the check of all periods', handle.result()).catch((error: Error) => {
    const isUsage = error.cause instanceof ApplicationFailure && error.cause.type === 'InvalidBackfill';
    throw new (isUsage ? UsageError : Error)(explainFailure(error).message);
  });
}

/** Prints the notes of a started backfill as soon as it is planned. */
export async function printNotes(handle: WorkflowHandle): Promise<void> {
  for (const untilMs = Date.now() + NOTES_WAIT_MS; Date.now() < untilMs; await delay(100)) {
    const progress = await lastProgress<BackfillProgress>(handle);
    if (progress?.isPlanning) continue;
    for (const note of shownNotes(progress?.notes)) process.stderr.write(`feitian: ${note}\n`);
    return;
  }
}

export function shownNotes(notes: readonly string[] = []): string[] {
  const more = notes.length > NOTES_SHOWN_MAX ? [`and ${notes.length - NOTES_SHOWN_MAX} more notes; --json has all`] : [];
  return [...notes.slice(0, NOTES_SHOWN_MAX).map((note) => sanitizeText(note)), ...more];
}

export function describePlan({ runs, notes }: RepairPlan): string {
  const rows = runs.map(({ job, period, why }) => [job, period, why]);
  const table = rows.length > 0 ? renderTable(['job', 'period', 'why'], rows) : 'nothing needs to run';
  return [sanitizeText(table), ...shownNotes(notes)].join('\n');
}
