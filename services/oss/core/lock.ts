/**
 * S3 Object Lock protects versions from deletion. A retention ends at a date. In mode GOVERNANCE, callers with a special right may end it earlier; in
 * mode COMPLIANCE, nobody may. A legal hold lasts until it is removed.
 */

import type { ObjectDetails, Retention } from '../store-contract.ts';
import { invalidArgument, S3Error } from './s3-error.ts';
import { childOf, textOf, type XmlElement, xmlGroup, xmlText } from './xml.ts';

type Headers = Readonly<Record<string, string | string[] | undefined>>;

/** A bucket's Object Lock configuration, stored as its setting `lock`. */
export interface LockSettings {
  /** Default for objects that are written without a retention of their own. */
  readonly retention?: { readonly mode: Retention['mode']; readonly days?: number; readonly years?: number };
}

const DAY_MS = 86_400_000;
const DAYS_MAX = 36_500;
const YEARS_MAX = 100;

const isMode = (text: string | undefined): text is Retention['mode'] => text === 'GOVERNANCE' || text === 'COMPLIANCE';

export function parseLockSettings(configuration: XmlElement): LockSettings {
  if (textOf(configuration, 'ObjectLockEnabled') !== 'Enabled') throw new S3Error('MalformedXML');
  const rule = childOf(childOf(configuration, 'Rule'), 'DefaultRetention');
  if (!rule) return {};
  const [mode, days, years] = [textOf(rule, 'Mode'), textOf(rule, 'Days'), textOf(rule, 'Years')];
  if (!isMode(mode) || (days === undefined) === (years === undefined)) throw new S3Error('MalformedXML');
  return {
    retention: days === undefined ? { mode, years: period(years!, 'Years', YEARS_MAX) } : { mode, days: period(days, 'Days', DAYS_MAX) },
  };
}

function period(text: string, name: string, max: number): number {
  const value = Number(text);
  if (!Number.isInteger(value)) throw new S3Error('MalformedXML');
  if (value <= 0) throw invalidArgument('Default retention period must be a positive integer value.', name, text);
  if (value > max) throw invalidArgument('Default retention period too large.', name, text);
  return value;
}

export function lockSettingsXml({ retention }: LockSettings): string {
  const rule = retention && [xmlText('Mode', retention.mode), xmlText('Days', retention.days), xmlText('Years', retention.years)];
  return xmlText('ObjectLockEnabled', 'Enabled') + (rule ? xmlGroup('Rule', xmlGroup('DefaultRetention', ...rule)) : '');
}

/** The retention that the bucket's default gives an object written at `nowMs`. */
export function defaultRetention({ retention }: LockSettings, nowMs: number): Retention | undefined {
  if (!retention) return undefined;
  const end = new Date(nowMs + (retention.days ?? 0) * DAY_MS);
  end.setUTCFullYear(end.getUTCFullYear() + (retention.years ?? 0));
  return { mode: retention.mode, untilMs: end.getTime() };
}

export type Lock = Pick<ObjectDetails, 'retention' | 'legalHold'>;

/** Parses the Object Lock headers of a request that creates an object. */
export function parseLockHeaders(headers: Headers, nowMs: number): Lock {
  const mode = headers['x-amz-object-lock-mode'] as string | undefined;
  const until = headers['x-amz-object-lock-retain-until-date'] as string | undefined;
  const hold = headers['x-amz-object-lock-legal-hold'] as string | undefined;
  if (!mode && !until && !hold) return {};
  if (!mode !== !until) {
    const missing = mode ? 'x-amz-object-lock-retain-until-date' : 'x-amz-object-lock-mode';
    throw invalidArgument('x-amz-object-lock-retain-until-date and x-amz-object-lock-mode must both be supplied.', missing, '');
  }
  const untilMs = until ? parseUntil(until, nowMs) : 0;
  if (mode && !isMode(mode)) throw invalidArgument('Unknown wormMode directive.', 'x-amz-object-lock-mode', mode);
  if (hold && hold !== 'ON' && hold !== 'OFF') {
    throw invalidArgument("Legal Hold must be either of 'ON' or 'OFF'", 'x-amz-object-lock-legal-hold', hold);
  }
  return { ...(isMode(mode) ? { retention: { mode, untilMs } } : {}), ...(hold ? { legalHold: hold === 'ON' } : {}) };
}

const ISO = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:\d\d)$/;

function parseUntil(text: string, nowMs: number): number {
  const name = 'x-amz-object-lock-retain-until-date';
  const untilMs = ISO.test(text) ? Date.parse(text) : Number.NaN;
  if (Number.isNaN(untilMs)) throw invalidArgument('The retain until date must be provided in ISO 8601 format', name, text);
  if (untilMs < nowMs) throw invalidArgument('The retain until date must be in the future!', name, text);
  return untilMs;
}

export function parseRetention(element: XmlElement, nowMs: number): Retention {
  const [mode, until] = [textOf(element, 'Mode'), textOf(element, 'RetainUntilDate')];
  if (until === undefined || !ISO.test(until)) throw new S3Error('MalformedXML');
  const untilMs = parseUntil(until, nowMs);
  if (!isMode(mode)) throw new S3Error('MalformedXML');
  return { mode, untilMs };
}

const locked = (): S3Error => new S3Error('AccessDenied', 'Access Denied because object protected by object lock.');

/**
 * Throws unless `after` may replace `before`. Extending a retention in the same mode is always allowed.
 * @param mayBypass whether the caller asks to bypass mode GOVERNANCE and has the right to; called only if it matters
 */
export function checkRetentionChange(before: Retention | undefined, after: Retention, nowMs: number, mayBypass: () => boolean): void {
  if (!before || before.untilMs <= nowMs) return;
  if (before.mode === after.mode && after.untilMs >= before.untilMs) return;
  if (before.mode === 'COMPLIANCE' || !mayBypass()) throw locked();
}

/** Whether a version is protected now. In mode GOVERNANCE, callers with a special right can still remove it. */
export const isLocked = ({ retention, legalHold }: Lock, nowMs: number): boolean =>
  legalHold === true || (retention !== undefined && retention.untilMs > nowMs);

/** Throws unless the version may be deleted permanently. */
export function checkUnlocked({ retention, legalHold }: Lock, nowMs: number, mayBypass: () => boolean): void {
  if (legalHold) throw locked();
  if (!retention || retention.untilMs <= nowMs) return;
  if (retention.mode === 'COMPLIANCE' || !mayBypass()) throw locked();
}
