/** SQL that reads text as a time in the way of Postgres, where a plain cast in DuckDB would give another time. */

/** Abbreviations of fixed offsets, which DuckDB takes for regions: with their summer time, or in another part of the world. */
const ZONE_OFFSETS: Readonly<Record<string, string>> = {
  PST: '-08',
  CST: '-06',
  AST: '-04',
  NST: '-03:30',
  ART: '-03',
  WET: '+00',
  BST: '+01',
  CET: '+01',
  MET: '+01',
  EET: '+02',
  IST: '+02',
};

/** The text with an offset in place of such an abbreviation; null if it has none. */
export function withOffsetSql(text: string): string {
  const offsets = Object.entries(ZONE_OFFSETS).map(([zone, hours]) => `when ' ${zone}' then '${hours}'`);
  return `left(rtrim(${text}), -4) || case upper(right(rtrim(${text}), 4)) ${offsets.join(' ')} end`;
}

export const hasNoZoneSql = (text: string): string => `regexp_matches(${text}, '[0-9]') and not regexp_matches(${text}, ':.*[-+A-Za-z]')`;

type CastFunction = 'cast' | 'try_cast';

/** Text without a zone gets a cast of its own, because DuckDB would give it the zone that an earlier value has named. */
export const asTimestamptzSql = (text: string, cast: CastFunction): string =>
  `case when ${hasNoZoneSql(text)} then ${cast}(${text} as timestamp)::timestamptz else ${cast}(coalesce(${withOffsetSql(text)}, ${text}) as timestamptz) end`;

/** DuckDB ignores AM and PM. */
export function asTimeSql(text: string, cast: CastFunction): string {
  const time = `${cast}(regexp_replace(${text}, '([0-9]) *[ap]m', '\\1', 'i') as time)`;
  const has = (half: string): string => `regexp_matches(${text}, '[0-9] *${half}', 'i')`;
  return `case when if(hour(${time}) < 12, ${has('pm')}, hour(${time}) = 12 and ${has('am')}) then ${time} + to_hours(12) else ${time} end`;
}

/** Like `withOffsetSql`, for a literal or parameter. Other text stays as it is. */
export const withOffset = (text: string): string =>
  text.replace(/ ([a-z]{3}) *$/i, (all, zone: string) => ZONE_OFFSETS[zone.toUpperCase()] ?? all);
