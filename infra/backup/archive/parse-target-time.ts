/** Parses the target time of a point-in-time restore, as users write it. */
const UNITS_MS: Readonly<Record<string, number>> = { second: 1_000, minute: 60_000, hour: 3_600_000, day: 86_400_000 };
const AGO = /^(\d+) (second|minute|hour|day)s? ago$/;
const TIME_OF_DAY = /^\d{1,2}:\d\d(:\d\d)?$/;
const DATE = /^(\d{4})-(\d\d)-(\d\d)(?:[T ](\d{1,2}):(\d\d)(?::(\d\d)(?:\.(\d{1,9}))?)?)?(Z|[+-]\d\d:?\d\d)?$/;

export const TARGET_TIME_EXAMPLES = '"2026-12-21 10:30", 2026-12-21T10:30:00Z, 10:30, "10 minutes ago" or latest';

/** Without a zone, the time is local; without a date, today. @returns epoch ms or 'latest'; `undefined` for invalid text or impossible dates */
export function parseTargetTime(text: string, nowMs: number): number | 'latest' | undefined {
  const given = text.trim().toLowerCase();
  if (given === 'latest') return 'latest';
  const [, count, unit] = AGO.exec(given) ?? [];
  if (unit) return nowMs - Number(count) * UNITS_MS[unit]!;
  return parseDate(TIME_OF_DAY.test(given) ? `${localDay(nowMs)} ${given}` : text.trim());
}

function parseDate(text: string): number | undefined {
  const found = DATE.exec(text);
  if (!found) return undefined;
  const [year, month, day, hour, minute, second] = found.slice(1, 7).map((digits) => Number(digits ?? 0)) as [
    number,
    number,
    number,
    number,
    number,
    number,
  ];
  const ms = Number((found[7] ?? '').padEnd(3, '0').slice(0, 3));
  const zone = found[8];
  const utc = Date.UTC(year, month - 1, day, hour, minute, second, ms);
  // `Date` would roll an out-of-range day or hour over into the next month or day.
  const exists = new Date(utc).toISOString().startsWith(`${found[1]}-${found[2]}-${found[3]}`) && hour < 24 && minute < 60 && second < 60;
  if (!exists) return undefined;
  if (zone === undefined) return new Date(year, month - 1, day, hour, minute, second, ms).getTime();
  return utc - zoneOffsetMs(zone);
}

function zoneOffsetMs(zone: string): number {
  if (zone === 'Z') return 0;
  const digits = zone.replaceAll(/\D/g, '');
  const minutes = Number(digits.slice(0, 2)) * 60 + Number(digits.slice(2));
  return (zone.startsWith('-') ? -minutes : minutes) * 60_000;
}

function localDay(ms: number): string {
  const date = new Date(ms);
  const twoDigits = (value: number): string => String(value).padStart(2, '0');
  return `${date.getFullYear()}-${twoDigits(date.getMonth() + 1)}-${twoDigits(date.getDate())}`;
}
