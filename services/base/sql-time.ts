const TIMESTAMP = /^(\d{4}-\d\d-\d\d)(?: (\d\d:\d\d:\d\d)(?:\.(\d{1,6}))?)?(?:\+00)?$/;

/** Parses a UTC date or timestamp in DuckDB's format to microseconds since 1970. Undefined for other text, such as years after 9999. */
export function microsOf(text: string): bigint | undefined {
  const [, date, time = '00:00:00', fraction = ''] = TIMESTAMP.exec(text) ?? [];
  return date === undefined ? undefined : BigInt(Date.parse(`${date}T${time}Z`)) * 1_000n + BigInt(fraction.padEnd(6, '0'));
}

export const DAY_MICROS = 86_400_000_000n;
