/** The text of ISO times sorts like the times only if all are written alike, and with one offset. */
import type { IsoTimes } from '../contract.ts';
import { AS_ZONED_TIMESTAMP, DATE, TIMESTAMP } from './value-kinds.ts';

const OFFSET = /(?<=:[\d.]+) ?(Z|[+-]\d\d(:?\d\d)?)$/;

/** Whether a value of these kinds is a time in another spelling than SQL's own. */
export const isIsoTime = (kinds: number): boolean => (kinds & (AS_ZONED_TIMESTAMP | DATE | TIMESTAMP)) === AS_ZONED_TIMESTAMP;

/** What times that sort as text have in common. The length of a fraction matters only before `Z`, which sorts after digits. */
export function shapeOf(time: string): string {
  const offset = OFFSET.exec(time)?.[0] ?? '';
  const local = time.slice(0, time.length - offset.length);
  return (offset === 'Z' ? local : local.replace(/\.\d+$/, '')).replace(/\d/g, '0') + offset;
}

/** Matches the times that differ from this one only in the digits of their local time. It is much faster than `shapeOf`. */
export function patternOf(time: string): RegExp {
  const offset = OFFSET.exec(time)?.[0] ?? '';
  const local = time.slice(0, time.length - offset.length);
  return new RegExp(`^${escaped(local).replace(/\d/g, '\\d')}${escaped(offset)}$`);
}

const escaped = (text: string): string => text.replace(/[.+]/g, '\\$&');

export function mergeTimes(a: IsoTimes | undefined, b: IsoTimes | undefined): IsoTimes | undefined {
  if (!a || !b) return a ?? b;
  return b.isMixed || a.shape !== b.shape ? { ...a, isMixed: true } : a;
}

/** Whether a literal, such as `2026-01-03`, is written like the beginning of these times. It then means their local time. */
export const beginsShape = (literal: string, shape: string): boolean => !OFFSET.test(literal) && shape.startsWith(shapeOf(literal));
