/** Turns the number in a workbook's cell into text from which the reader of CSV infers the right type. Its format says what the number means. */
import { format, getFormatInfo } from 'numfmt';
import { tryOr } from '../../base/errors.ts';
import { formatDouble } from '../core/value-kinds.ts';

export type NumberStyle = { kind: 'number' | 'date' | 'datetime' | 'time' | 'duration' } | { kind: 'padded'; pattern: string };

const DAY_MS = 86_400_000;
/** Excel shows this many digits, so 0.1 + 0.2 is 0.3 there. */
const DIGITS_SHOWN = 15;
const SERIAL_MAX = 2_958_466;
/** Such as `00000` or `000-00-0000`, for codes whose leading zeros matter. */
const PADDED = /^0(\\?[- ]|0)*0(;@)?$/;

/** The formats that a workbook names only by their ids (ECMA-376, 18.8.30). Those from 27 on are of East Asian languages. */
const BUILT_IN: Readonly<Record<string, readonly number[]>> = {
  date: [14, 15, 16, 17, 27, 28, 29, 30, 31, 36, 50, 51, 52, 53, 54, 57, 58],
  datetime: [22],
  time: [18, 19, 20, 21, 32, 33, 34, 35, 45, 47, 55, 56],
  duration: [46],
};

export function numberStyleOf(id: number, pattern: string | undefined): NumberStyle {
  if (pattern === undefined) return { kind: Object.keys(BUILT_IN).find((kind) => BUILT_IN[kind]!.includes(id)) ?? 'number' } as NumberStyle;
  if (PADDED.test(pattern)) return { kind: 'padded', pattern };
  const type = tryOr(() => getFormatInfo(pattern).type, 'number');
  if (type !== 'date' && type !== 'datetime' && type !== 'time') return { kind: 'number' };
  return { kind: /\[(h+|m+|s+)\]/i.test(pattern) ? 'duration' : type };
}

/** @param stored as in the file. @param is1904 the workbook counts days from 1904, as Excel for the Mac used to */
export function numberText(stored: string, style: NumberStyle, is1904: boolean): string {
  const value = Number(stored);
  if (!Number.isFinite(value)) return stored;
  if (style.kind === 'padded' && Number.isSafeInteger(value) && value >= 0) return format(style.pattern, value);
  if (style.kind !== 'number' && style.kind !== 'padded' && value >= 0 && value < SERIAL_MAX) return timeText(value, style.kind, is1904);
  if (/^(0|-?[1-9]\d*)$/.test(stored)) return stored;
  const shown = Number(value.toPrecision(DIGITS_SHOWN));
  return Number.isSafeInteger(shown) ? String(shown) : formatDouble(shown);
}

function timeText(serial: number, kind: 'date' | 'datetime' | 'time' | 'duration', is1904: boolean): string {
  const ms = Math.round(serial * DAY_MS);
  const [days, clock] = [
    Math.floor(ms / DAY_MS),
    new Date(ms)
      .toISOString()
      .slice(11, 23)
      .replace(/\.?0*$/, ''),
  ];
  if (kind === 'time') return clock;
  if (kind === 'duration') return `${String(Math.floor(ms / 3_600_000)).padStart(2, '0')}${clock.slice(2)}`;
  // Excel takes 1900 for a leap year, and has a day 0.
  const first = is1904 ? Date.UTC(1904, 0, 1) : Date.UTC(1899, 11, days < 60 ? 31 : 30);
  const day = (!is1904 && { 0: '1900-01-00', 60: '1900-02-29' }[days]) || new Date(first + days * DAY_MS).toISOString().slice(0, 10);
  return kind === 'date' ? day : `${day} ${clock}`;
}

/** Some programs store a time as ISO 8601 text. Returns the day number that Excel would store. */
export function serialOf(iso: string, is1904: boolean): number {
  const zero = is1904 ? '1904-01-01' : '1899-12-30';
  const text = iso.replace(/Z$/, '');
  const ms = Date.parse(`${/^\d{4}-/.test(text) ? (text.includes('T') ? text : `${text}T00:00`) : `${zero}T${text}`}Z`);
  const serial = (ms - Date.parse(zero)) / DAY_MS;
  return !is1904 && serial >= 2 && serial < 61 ? serial - 1 : serial;
}
