/** Turns the number that a workbook stores into what it stands for: a number, a date, a time, or the text of a code. */
import { format } from 'numfmt';
import { formatDouble } from '../core/value-kinds.ts';
import type { NumberStyle, TimeKind } from './number-formats.ts';

export interface SheetCell {
  text: string;
  /** The cell is a number, a date, a time or a boolean, and `text` has it in SQL's spelling. */
  isValue: boolean;
}

const DAY_MS = 86_400_000;
/** Excel shows this many digits, so 0.1 + 0.2 is 0.3 there. */
const DIGITS_SHOWN = 15;
const EXPONENT_BELOW = 1e-4;
const SERIAL_MAX = 2_958_466;

export const textCell = (text: string): SheetCell => ({ text, isValue: false });
export const valueCell = (text: string): SheetCell => ({ text, isValue: true });

/** @param stored as in the file. @param is1904 the workbook counts days from 1904, as Excel for the Mac used to */
export function numberCell(stored: string, style: NumberStyle, is1904: boolean): SheetCell {
  const value = Number(stored);
  if (stored === '' || !Number.isFinite(value)) return textCell(stored);
  if (style.kind === 'padded' && Number.isSafeInteger(value) && value >= 0) return textCell(format(style.pattern, value));
  // No time of day is negative, so such a value is a difference of two.
  if ((style.kind === 'duration' || style.kind === 'time') && value < 0 && -value < SERIAL_MAX)
    return valueCell(negativeDurationText(value));
  if (style.kind !== 'number' && style.kind !== 'padded' && value >= 0 && value < SERIAL_MAX)
    return valueCell(timeText(value, style.kind === 'dateOrTime' ? kindOfSerial(value) : style.kind, is1904));
  if (/^(0|-?[1-9]\d*)$/.test(stored)) return valueCell(stored);
  const shown = Number(value.toPrecision(DIGITS_SHOWN));
  // Without an exponent, JavaScript spells a number as SQL does, and much faster than `formatDouble`.
  const isPlain = Number.isSafeInteger(shown) || (!Number.isInteger(shown) && Math.abs(shown) >= EXPONENT_BELOW);
  return valueCell(isPlain ? String(shown) : formatDouble(shown));
}

/** The kind that loses no part of the value. */
const kindOfSerial = (serial: number): TimeKind => (serial < 1 ? 'time' : Number.isInteger(serial) ? 'date' : 'datetime');

function negativeDurationText(serial: number): string {
  const text = timeText(-serial, 'duration', false);
  // A difference of equal times may be a tiny negative number.
  return text === '00:00:00' ? text : `-${text}`;
}

function timeText(serial: number, kind: TimeKind, is1904: boolean): string {
  const ms = Math.round(serial * DAY_MS);
  const days = Math.floor(ms / DAY_MS);
  const clock = new Date(ms)
    .toISOString()
    .slice(11, 23)
    .replace(/\.?0*$/, '');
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
