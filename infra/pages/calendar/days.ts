/** Draws a month as a row of days. */

import { append } from '../../../services/base/append.ts';
import { pageUrl } from '../../../services/base/page-links.ts';
import { addDays } from '../../../services/base/timetable.ts';
import type { JobHistory } from '../../../services/repair/core/job-history.ts';
import type { DateRange, Period, PeriodState } from '../../../services/repair/core/periods.ts';
import { formatMs } from '../../terminal/units.ts';
import { type Content, type Html, html } from '../html.ts';
import { badge, hint, inRow, SYMBOLS } from '../widgets.ts';

/** A day with several periods has the first of these states that any of them has. */
const WORST_FIRST: readonly PeriodState[] = ['failed', 'missing', 'stale', 'running', 'unknown', 'done'];

const wordFor = (state: PeriodState): string => (state === 'unknown' ? 'done, may be stale' : state);
export const periodBadge = (state: PeriodState): Html => badge(state, wordFor(state));

export const LEGEND: Html = inRow(
  WORST_FIRST.toReversed().map(periodBadge),
  hint("The bar under a day shows its time, relative to the row's longest."),
);

export function addMonths(month: string, count: number): string {
  return new Date(Date.UTC(Number(month.slice(0, 4)), Number(month.slice(5)) - 1 + count)).toISOString().slice(0, 7);
}

export const daysOfMonth = (month: string): DateRange => ({ from: `${month}-01`, to: addDays(`${addMonths(month, 1)}-01`, -1) });

export const tookMsOf = ({ run }: Period): number | undefined => (run?.startedAtMs === undefined ? undefined : run.atMs - run.startedAtMs);

/** `title` begins a group of rows. */
export type Row = [label: Content, days: Content, title?: string | false];

export const drawRows = (rows: readonly Row[]): Html =>
  html`<div class="calendar">${rows.map(([label, days, title]) => html`${title && html`<h3>${title}</h3>`}<div>${label}</div>${days}`)}</div>`;

const WEEKDAYS = ['Su', 'Mo', 'Tu', 'We', 'Th', 'Fr', 'Sa'];

function dayLabel(day: string): Html {
  const weekday = new Date(day).getUTCDay();
  return html`<small class="${weekday % 6 === 0 && 'weekend'}">${WEEKDAYS[weekday]}<br>${Number(day.slice(-2))}</small>`;
}

export function drawDays(
  { name: job, quotaGroup: group }: JobHistory,
  month: string,
  periods: readonly Period[],
  { chosen, isChecked }: { chosen: string | undefined; isChecked: boolean },
): Content {
  const byDay = new Map<string, Period[]>();
  for (const period of periods) append(byDay, period.date.slice(0, 10), period);
  const totalMs = (some: Period[]): number => some.reduce((sum, period) => sum + (tookMsOf(period) ?? 0), 0);
  const longestMs = Math.max(1, ...[...byDay.values()].map(totalMs));
  const cells = Array.from({ length: Number(daysOfMonth(month).to.slice(-2)) }, (_, i) => {
    const day = addDays(`${month}-01`, i);
    const own = byDay.get(day);
    if (!own) return html`<span aria-hidden="true">${dayLabel(day)}</span>`;
    const counts = WORST_FIRST.map((state) => ({ state, count: own.filter((each) => each.state === state).length })).filter(
      ({ count }) => count > 0,
    );
    const words = counts.map(({ state, count }) => `${own.length > 1 ? `${count} ` : ''}${wordFor(state)}`);
    const [{ state }, ms] = [counts[0]!, totalMs(own)];
    const label = `${job}, ${day}: ${words.join('; ')}${ms > 0 ? `; ${formatMs(ms)}` : ''}`;
    return html`<a class="${state}" href="${pageUrl('calendar', { job, group, day })}" title="${label}" aria-label="${label}" aria-current="${`${day === chosen}`}">
${dayLabel(day)}${SYMBOLS[state]}<progress value="${(ms / longestMs).toFixed(2)}" aria-hidden="true"></progress></a>`;
  });
  return [html`<div class="days">${cells}</div>`, !isChecked && html`<small class="checking hint">Looking for stale outputs …</small>`];
}
