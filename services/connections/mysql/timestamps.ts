/** A session has the server's time zone, as views and queries expect. There, the text of a TIMESTAMP is ambiguous when the clocks go back. */

const EPOCH = "timestamp '1970-01-01 00:00:00'";
/** By how many seconds the clocks go back, in almost all zones and on Lord Howe Island. */
const SHIFTS = [3_600, 1_800];

/** The zero timestamp keeps its text. */
export const utcTextSql = (value: string): string =>
  `coalesce(concat(${EPOCH} + interval nullif(unix_timestamp(${value}), 0) * 1000000 microsecond), concat(${value}))`;

export const NOW_MS_SQL = `timestampdiff(microsecond, ${EPOCH}, utc_timestamp(3)) div 1000`;

/** The local times of a winter and a summer day. The name of the system's zone would change with the season. */
export const zoneRulesSql = `concat(from_unixtime(${Date.UTC(2025, 0) / 1_000}), from_unixtime(${Date.UTC(2025, 6) / 1_000}))`;

/** @param zone needed if the session is in UTC instead */
export const localTimeSql = (seconds: string, zone?: string): string =>
  zone === undefined ? `from_unixtime(${seconds})` : `convert_tz(from_unixtime(${seconds}), '+00:00', ${zone})`;

/** Whether another instant has the same local time. */
export function isRepeatedSql(seconds: string, zone?: string): string {
  const others = SHIFTS.flatMap((shift) => [`${seconds} - ${shift}`, `${seconds} + ${shift}`]);
  return `${localTimeSql(seconds, zone)} in (${others.map((other) => localTimeSql(other, zone)).join(', ')})`;
}

/** Moves an instant out of the repeated hour, to before it. */
export const unambiguousSql = (seconds: string): string => `${seconds} - if(${isRepeatedSql(seconds)}, ${2 * Math.max(...SHIFTS)}, 0)`;
