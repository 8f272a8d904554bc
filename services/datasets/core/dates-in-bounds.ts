/** Finds dates and times in a column of text, from the least and the greatest value of each of its parts. */
import type { IsoTimes, RegionalDates, TableColumn } from '../contract.ts';
import { isPlaceholder } from './conversion-hints.ts';
import { dateFormatsOf } from './date-formats.ts';
import { DateSpellings } from './date-spellings.ts';
import { isIsoTime, mergeTimes, shapeOf } from './iso-times.ts';
import { kindsOfString } from './value-kinds.ts';

export type DatesInText = Pick<TableColumn, 'dates' | 'times'>;

/** Adds what the bounds of one more part show. */
export const addBounds = ({ dates, times }: DatesInText, bounds: readonly string[]): DatesInText => ({
  dates: dates ?? datesBetween(bounds),
  times: bounds.map(timesOf).reduce(mergeTimes, times),
});

function datesBetween(bounds: readonly string[]): RegionalDates | undefined {
  const spellings = new DateSpellings();
  for (const bound of bounds) spellings.add(bound, 0);
  const areDates = bounds.every((bound) => bound === '' || isPlaceholder(bound) || dateFormatsOf(bound).length > 0);
  return areDates && spellings.found ? { ...spellings.found, staysText: true } : undefined;
}

const timesOf = (text: string): IsoTimes | undefined =>
  isIsoTime(kindsOfString(text)) ? { shape: shapeOf(text), isOfBounds: true } : undefined;
