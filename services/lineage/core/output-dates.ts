/**
 * Lineage knows only the last run that wrote an output, and a pipeline declares none. So the other dates that write an output are inferred from its
 * name: `/latest` is written by all dates, and `/months/2026-01` by those of one month.
 */
import { addDays } from '../../base/timetable.ts';

/** A run may write the output of an earlier date. */
const OFFSET_DAYS_MAX = 62;

/** The lengths of a day, a month and a year within an ISO date, and how a name may spell them, without separators. */
const UNITS = [
  {
    length: 10,
    spellings: (year: string, month: string, day: string) => [year.slice(2) + month + day, day + month + year, month + day + year],
  },
  { length: 7, spellings: (year: string, month: string) => [year + month, month + year] },
  { length: 4, spellings: (year: string) => [year] },
];

/** @returns a test for the dates that write the output `name` too, or undefined if only the period of this run does */
export function datesSharing(name: string, run: { date: string; period: string }): ((date: string) => boolean) | undefined {
  const digits = name.replace(/\D/g, '');
  for (const { length, spellings } of UNITS)
    for (let offset = 0; offset <= OFFSET_DAYS_MAX; offset++) {
      const named = addDays(run.date, -offset);
      const found = spellings(named.slice(0, 4), named.slice(5, 7), named.slice(8, 10)).find((each) => digits.includes(each));
      if (found === undefined) continue;
      const namesHour = length === 10 && digits.indexOf(found) + found.length + 2 <= digits.length;
      if (namesHour || run.period.length <= length) return undefined;
      // A year alone may also be a constant, as in `/plan2026/latest`.
      if (length === 4) return (date) => date.slice(0, 4) <= run.date.slice(0, 4);
      return (date) => addDays(date, -offset).startsWith(named.slice(0, length));
    }
  return () => true;
}
