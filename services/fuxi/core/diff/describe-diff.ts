/** Describes the results of `fuxiDiff` and `fuxiUndo`, for the command, the pages and the Web UI. */

import { formatCount, quantity } from '../../../base/units.ts';
import { CHANGE_KINDS, type Changes, type OutputDiff, type TrialDiff, type UndoResult } from '../../trials-contract.ts';

/** Such as `3 rows changed, 1 added`. */
const describeCounts = (changes: Changes | undefined, unit: string): string =>
  CHANGE_KINDS.filter((kind) => changes?.[kind].count)
    .map((kind, i) => `${i === 0 ? quantity(changes![kind].count, unit) : formatCount(changes![kind].count)} ${kind}`)
    .join(', ');

function describeColumn({ name, before, after }: OutputDiff['columns'][number]): string {
  if (before && after) return `column "${name}" is ${after} instead of ${before}`;
  return after ? `new column "${name}"` : `column "${name}" is gone`;
}

const VIEW_CHANGES: Record<NonNullable<OutputDiff['view']>, string> = {
  view: 'a view',
  'has another query': 'a view with another query',
  'was a table': 'a view in place of a table',
  'was a view': 'a table in place of a view',
};

export function summarizeOutput({ isNew, view, rows, columns, files }: OutputDiff): string {
  const ofRows = view ? `${VIEW_CHANGES[view]}, whose rows are not compared` : describeCounts(rows, 'row');
  const parts = [isNew && 'new', ofRows, ...columns.map(describeColumn), describeCounts(files, 'file')].filter(Boolean);
  return parts.join('; ') || 'no change';
}

export function describeDiff({ outputs, notes, warnings = [] }: TrialDiff): string {
  const lines = outputs.flatMap((output) => [
    `${output.name}: ${summarizeOutput(output)}`,
    ...CHANGE_KINDS.flatMap((kind) =>
      (output.rows ?? output.files)![kind].examples.map((example) => `  ${kind.padEnd(8)}${example.replaceAll('\n', '\\n')}`),
    ),
  ]);
  const lacksKey = outputs.some(({ key, rows }) => !key && rows?.added.count && rows.removed.count);
  if (lacksKey) lines.push('note: without a "key" or "checks.unique", a changed row counts as removed and added');
  const remarks = notes.map((note) => `${warnings.includes(note) ? 'warning' : 'note'}: ${note}`);
  return [...(outputs.length > 0 ? lines : ['the trial has no output in the cluster']), ...remarks].join('\n');
}

/** What it means for users that an undo restores a cursor or the state of a mirror. */
const READS_AGAIN = 'the next run reads the undone changes from its source again';

export function describeUndo({
  job,
  isPreview,
  publishedAtMs,
  outputs,
  cursors,
  laterRuns,
  laterJobs = [],
  notUndone,
}: UndoResult): string {
  return [
    `these ${isPreview ? 'would be' : 'are'} as they were before ${job} published, at ${new Date(publishedAtMs).toISOString()}:`,
    ...outputs.map(({ name, from }) => `  ${name}${from ? `, from ${from}` : ' (without what the job has written)'}`),
    ...(laterRuns > 0 ? [`that includes ${quantity(laterRuns, 'later run')}`, ...laterJobs.map((id) => `  ${id}`)] : []),
    ...(cursors > 0 ? [READS_AGAIN] : []),
    ...notUndone.map((effect) => `not taken back: ${effect}`),
  ].join('\n');
}
