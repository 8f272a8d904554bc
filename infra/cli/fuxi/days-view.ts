/** Formats the answer of `feitian job days`: a calendar, and a list of the periods that are not done. */

import { shellWord } from '../../../services/base/shell-words.ts';
import { describeParameters } from '../../../services/fuxi/core/document/run-fields.ts';
import { PERIOD_STATES, type Period, type PeriodState } from '../../../services/repair/core/periods.ts';
import { sanitizeText } from '../../terminal/sanitize.ts';
import { renderTable } from '../../terminal/table.ts';

export interface DaysView {
  job: string;
  quotaGroup: string;
  parameters: Record<string, string>;
  isScheduled: boolean;
  /** `id` is the workflow id of the run that determines the period's state. */
  periods: (Omit<Period, 'run'> & { id?: string })[];
}

const MARKS: Readonly<Record<PeriodState, string>> = { done: '.', failed: 'F', running: 'R', missing: 'M', stale: 'S', unknown: '?' };
const REASONS_SHOWN_MAX = 3;

export function describeDays({ job, parameters, isScheduled, periods }: DaysView): string {
  if (periods.length === 0) return `${job} has no period in this time; choose another with --from and --to`;
  const counts = PERIOD_STATES.flatMap((state) => {
    const { length } = periods.filter((period) => period.state === state);
    return length > 0 ? `${length} ${state} (${MARKS[state]})` : [];
  });
  const rows = problemRows(periods);
  const parts = [
    calendarOf(periods),
    `${`${job} ${describeParameters(parameters)}`.trim()}: ${counts.join(', ')}`,
    ...(rows.length > 0 ? [renderTable(['period', 'state', 'why'], rows)] : []),
    ...(isScheduled ? [] : [`${job} has no schedule, so its programs are not compared`]),
  ];
  return sanitizeText(parts.join('\n\n'));
}

/** The last two digits of a period are its column, so a row has the months of a year, the days of a month, or the hours of a day. */
function calendarOf(periods: DaysView['periods']): string {
  const marks = new Map(periods.map(({ period, state }) => [period, MARKS[state]]));
  const rows = [...new Set(periods.map(({ period }) => period.slice(0, -2)))];
  const columns = [...new Set(periods.map(({ period }) => period.slice(-2)))].sort();
  const lines = rows.map((row) => [row.slice(0, -1), ...columns.map((column) => marks.get(row + column) ?? ' ')].join('  ').trimEnd());
  return [' '.repeat(rows[0]!.length) + columns.join(' '), ...lines].join('\n');
}

/** Consecutive periods with the same state and reasons share a row. */
function problemRows(periods: DaysView['periods']): string[][] {
  const spans: { first: string; last: string; state: PeriodState; why: string }[] = [];
  for (const { period, state, reasons, id } of periods) {
    const more = reasons.length > REASONS_SHOWN_MAX ? [`and ${reasons.length - REASONS_SHOWN_MAX} more`] : [];
    const why = [...reasons.slice(0, REASONS_SHOWN_MAX), ...more].join('; ') || (id ? `see: feitian job status ${shellWord(id)}` : '');
    const previous = spans.at(-1);
    if (previous?.state === state && previous.why === why) previous.last = period;
    else spans.push({ first: period, last: period, state, why });
  }
  return spans
    .filter(({ state }) => state !== 'done')
    .map(({ first, last, state, why }) => [first === last ? first : `${first} to ${last}`, state, why]);
}
