/** Finds the `strptime` formats that fit a date as a locale writes it. */

export const MONTHS = [
  'January',
  'February',
  'March',
  'April',
  'May',
  'June',
  'July',
  'August',
  'September',
  'October',
  'November',
  'December',
];

const WEEKDAY = /^(?:mon|tue|wed|thu|fri|sat|sun)([a-z]*day)?(,? )/i;
const TIME = /(,? +|[Tt:])\d{1,2}:\d\d(:\d\d)?(\.\d{1,9})?( ?[apAP][mM])?( ?(?:[Zz]|[+-]\d\d:?\d\d)| [A-Z]{3,4})?$/;
const NUMERIC_DAY = /^(\d{1,2})([/-]|\. ?)(\d{1,2})\2(\d{4}|\d\d)$/;
/** `NAME` stands for the month's name. */
const NAMED_DAYS: readonly [RegExp, format: string][] = [
  [/^\d{1,2}([ /-])[a-z]+\1\d{4}$/i, '%d$1NAME$1%Y'],
  [/^\d{1,2}([ /-])[a-z]+\1\d\d$/i, '%d$1NAME$1%y'],
  [/^\d{1,2}\. [a-z]+ \d{4}$/i, '%d. NAME %Y'],
  [/^[a-z]+ \d{1,2}(,?) \d{4}$/i, 'NAME %d$1 %Y'],
  [/^[a-z]+ +\d{1,2} \d\d:\d\d:\d\d \d{4}$/i, 'NAME %d %H:%M:%S %Y'],
];
const NAMED_MONTHS: readonly [RegExp, format: string][] = [
  [/^[a-z]+([ -])\d{4}$/i, 'NAME$1%Y'],
  [/^[a-z]{3}-\d\d$/i, 'NAME-%y'],
];
const NUMERIC_MONTH = /^(?:0?[1-9]|1[0-2])([/-])(?:19|20)\d\d$/;

/** The formats of a day, with or without a time. The day comes first in the first of two. None for SQL's format. */
export function dayFormatsOf(value: string): string[] {
  const time = TIME.exec(value);
  const weekday = WEEKDAY.exec(value);
  const day = value.slice(weekday?.[0].length, time?.index);
  const before = weekday ? `${weekday[1] ? '%A' : '%a'}${weekday[2]}` : '';
  const after = time ? timeFormat(time) : '';
  return [...numericFormats(day), ...namedFormats(day, NAMED_DAYS)].map((format) => before + format + after);
}

/** Also those of a month, such as `12/2025`. */
export function dateFormatsOf(value: string): string[] {
  if (NUMERIC_MONTH.test(value)) return [value.replace(NUMERIC_MONTH, '%m$1%Y')];
  return [...dayFormatsOf(value), ...namedFormats(value, NAMED_MONTHS)];
}

/** Invoice numbers and other codes look like these months too. */
export const isNumericMonth = (value: string): boolean => NUMERIC_MONTH.test(value);

export const isMonth = (value: string): boolean => dayFormatsOf(value).length === 0 && dateFormatsOf(value).length > 0;

function timeFormat([, gap, seconds, fraction, amPm, zone = '']: RegExpExecArray): string {
  const clock = `${amPm ? '%I' : '%H'}:%M${seconds ? ':%S' : ''}${fraction ? '.%n' : ''}`;
  return `${gap}${clock}${amPm?.replace(/[ap]m/i, '%p') ?? ''}${zoneFormat(zone)}`;
}

const zoneFormat = (zone: string): string => (/GMT|UTC/.test(zone) ? zone : zone.replace(/[A-Z]{3,}/, '%Z').replace(/[+-].*/, '%z'));

function numericFormats(day: string): string[] {
  const [, first, separator, second, year] = NUMERIC_DAY.exec(day) ?? [];
  // With dots and a two-digit year, it may be a version number.
  if (!year || (year.length === 2 && separator !== '/')) return [];
  const formatOf = (...parts: string[]): string => [...parts, year.length === 2 ? '%y' : '%Y'].join(separator);
  return [
    ...(isDay(Number(first), Number(second)) ? [formatOf('%d', '%m')] : []),
    ...(isDay(Number(second), Number(first)) ? [formatOf('%m', '%d')] : []),
  ];
}

const isDay = (day: number, month: number): boolean => day >= 1 && day <= 31 && month >= 1 && month <= 12;

function namedFormats(value: string, patterns: readonly [RegExp, string][]): string[] {
  const named = patterns.find(([pattern]) => pattern.test(value));
  if (!named) return [];
  const word = /[a-z]+/.exec(value.toLowerCase())![0];
  const isShort = MONTHS.some((month) => month.slice(0, 3).toLowerCase() === word);
  const isLong = MONTHS.some((month) => month.toLowerCase() === word);
  return [...(isShort ? ['%b'] : []), ...(isLong ? ['%B'] : [])].map((name) => value.replace(...named).replace('NAME', name));
}
