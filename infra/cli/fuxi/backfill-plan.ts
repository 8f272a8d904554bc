/** Asks the cluster for the plan of a backfill, and shows it. */

import { setTimeout as delay } from 'node:timers/promises';
import type { Client, WorkflowHandle } from '@temporalio/client';
import type { Notes } from '../../../services/base/notes.ts';
import type { Backfill, BackfillPlan, BackfillProgress, RepairPlan } from '../../../services/fuxi/backfill-contract.ts';
import { requestPlan } from '../../operations/backfills.ts';
import { lastProgress } from '../../temporal/follow-workflow.ts';
import { sanitizeText } from '../../terminal/sanitize.ts';
import { renderTable } from '../../terminal/table.ts';
import { withWaitNotice } from '../../terminal/wait-notice.ts';

const NOTES_SHOWN_MAX = 20;
/** A command without `--wait` returns after this long, also if no worker plans its backfill. */
const NOTES_WAIT_MS = 10_000;

export const askPlan = (client: Client, request: Backfill): Promise<BackfillPlan> =>
  withWaitNotice('for the check of all periods', requestPlan(client, request));

/** Prints the notes of a started backfill as soon as it is planned. */
export async function printNotes(handle: WorkflowHandle): Promise<void> {
  for (const untilMs = Date.now() + NOTES_WAIT_MS; Date.now() < untilMs; await delay(100)) {
    const progress = await lastProgress<BackfillProgress>(handle);
    if (progress?.isPlanning) continue;
    for (const note of shownNotes(progress)) process.stderr.write(`feitian: ${note}\n`);
    return;
  }
}

export function shownNotes({ notes = [], warnings = [] }: Notes = {}): string[] {
  const more = notes.length > NOTES_SHOWN_MAX ? [`and ${notes.length - NOTES_SHOWN_MAX} more notes; --json has all`] : [];
  return [...notes.slice(0, NOTES_SHOWN_MAX).map((note) => sanitizeText(warnings.includes(note) ? `warning: ${note}` : note)), ...more];
}

export function describePlan({ runs, ...notes }: RepairPlan): string {
  const rows = runs.map(({ job, period, why }) => [job, period, why]);
  const table = rows.length > 0 ? renderTable(['job', 'period', 'why'], rows) : 'nothing needs to run';
  return [sanitizeText(table), ...shownNotes(notes)].join('\n');
}
