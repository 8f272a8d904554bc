/**
 * Selects exact rows, or refuses.
 *
 * The server may pass a TIMESTAMP through a view or subquery as a local time, and so confuse the two hours that have the same times when the clocks go
 * back. The rows of these hours are held back, and selected again in UTC in the same snapshot.
 */

import { quoted, quotedName } from '../../base/sql-quote.ts';
import { ConnectionError } from '../contract.ts';
import { backquoted } from '../core/database-names.ts';
import { type IncomingColumn, selectListSql, TIMESTAMPTZ } from '../core/incoming-columns.ts';
import { type AmbiguousRow, withExactInstants } from '../core/repeated-hour.ts';
import type { MysqlLink, RawRow } from './link.ts';
import { isRepeatedSql, localTimeSql } from './timestamps.ts';

/** The server only warns when it cuts a group_concat off, turns a long result into null, stops early, or can't convert a character. */
const LOSS_WARNINGS = ['1260', '1301', '1931', '1977'];
const FIXED_ZONE = /^([+-]\d+:\d+|UTC)$/;

export interface Selection {
  relation: string;
  /** It is neither a view nor a query. */
  isTable: boolean;
  columns: IncomingColumn[];
  /** Must mean the same in every time zone. */
  filter: string;
}

/** @returns warnings */
export async function selectRows(link: MysqlLink, selection: Selection, onRow: (row: RawRow) => void): Promise<string[]> {
  const { relation, isTable, columns, filter } = selection;
  const times = columns.filter(({ type }) => type === TIMESTAMPTZ);
  const zone = isTable || times.length === 0 ? undefined : await changingZone(link);
  if (zone === undefined) return await select(link, `select ${selectListSql(columns)} from ${relation} where ${filter}`, onRow);

  const seconds = times.map(({ name }) => `unix_timestamp(${backquoted(name)})`);
  const isRepeated = (zone?: string): string => seconds.map((each) => isRepeatedSql(each, zone)).join(' or ');
  /** The last column has the row's local times, if one of them is ambiguous. */
  const rowsSql = (zone?: string): string =>
    `select ${selectListSql(columns)}, if(${isRepeated(zone)}, json_array(${seconds.map((each) => localTimeSql(each, zone))}), null)
     from ${relation} where ${filter}`;

  const [local, utc]: [AmbiguousRow[], AmbiguousRow[]] = [[], []];
  const warnings = await select(link, rowsSql(), (row) =>
    row.at(-1) === null ? onRow(row.slice(0, -1)) : local.push(splitRow(row, columns)),
  );
  if (local.length === 0) return warnings;
  await link.query("set time_zone = '+00:00'");
  await link.stream(`${rowsSql(zone)} and (${isRepeated(zone)})`, (row) => utc.push(splitRow(row, columns)));
  await link.query(`set time_zone = ${zone}`);
  const exact = withExactInstants(local, utc);
  if (!exact) throw ambiguousTimes(times);
  for (const row of exact) onRow(joinRow(row));
  return warnings;
}

/** Each of the two lists has nulls in the places of the other. */
function splitRow(row: RawRow, columns: readonly IncomingColumn[]): AmbiguousRow {
  const list = (isTime: boolean): string =>
    JSON.stringify(row.slice(0, -1).map((value, i) => ((columns[i]?.type === TIMESTAMPTZ) === isTime ? value?.toString('latin1') : null)));
  return { localTimes: String(row.at(-1)), instants: list(true), others: list(false) };
}

function joinRow({ instants, others }: AmbiguousRow): RawRow {
  const [times, values] = [instants, others].map((list): (string | null)[] => JSON.parse(list));
  return values!.map((value, i) => value ?? times![i]).map((text) => (typeof text === 'string' ? Buffer.from(text, 'latin1') : null));
}

/** The session's zone as a literal, unless its offset is fixed. */
async function changingZone(link: MysqlLink): Promise<string | undefined> {
  const [row] = await link.query('select @@time_zone as zone, @@system_time_zone as system_zone');
  const { zone, system_zone } = row!;
  return FIXED_ZONE.test(zone === 'SYSTEM' ? system_zone! : zone!) ? undefined : quoted(zone!);
}

async function select(link: MysqlLink, sql: string, onRow: (row: RawRow) => void): Promise<string[]> {
  await link.stream(sql, onRow);
  const listed = await link.query('show warnings');
  const loss = listed.find(({ Code }) => LOSS_WARNINGS.includes(Code!));
  if (loss) throw new ConnectionError('Refused', `the database has not sent the exact result: ${loss.Message}`);
  const [total] = await link.query('show count(*) warnings');
  if (Number(Object.values(total!)[0]) <= listed.length) return [];
  return [
    `The source causes more warnings than the server lists, so a value beyond max_allowed_packet could be lost unnoticed. Remove their cause: ${listed[0]?.Message ?? 'see max_error_count'}`,
  ];
}

const ambiguousTimes = (times: readonly IncomingColumn[]): ConnectionError =>
  new ConnectionError(
    'Refused',
    `${times.map(({ name }) => quotedName(name)).join(' or ')} has a time of the hour that repeats when the clocks go back, and the server can't tell its instant in a view or query that depends on the time zone; read the table itself, or local times with a "query" that has ${times.map(({ name }) => `cast(${backquoted(name)} as datetime(6))`).join(' and ')}`,
  );
