import type { DuckDBConnection } from '@duckdb/node-api';
import { leavesOf, parseType } from '../../base/column-type.ts';
import { scalarName } from '../../base/stored-type.ts';
import { INTERVAL_LIMITS, isLostInParquet, quotedName } from '../../datasets/client.ts';
import { SqlError } from '../contract.ts';
import { hasEarlierForm } from '../core/column-form.ts';
import { DATA_EXCEPTION, NOT_NULL_VIOLATION } from '../core/sql-states.ts';
import type { StoredTable } from '../core/stored-table.ts';
import { isOrdered, type TableColumn } from '../core/table-columns.ts';
import { LIST_ENDING } from '../core/values-query.ts';
import { refuseOtherSpelling } from '../store/text-dates.ts';
import { checkMixedZones, hasMisreadZoneSql } from './check-zones.ts';

/** Pairs a table column (`to`) with the result column that supplies its values. */
export interface AssignedColumn {
  to: TableColumn;
  name: string;
  type: string;
}

/**
 * Checks `rows` (a SQL relation) before a write. Throws InvalidSql for a null in a `not null` column or a lossy cast, such as 7.5 to an integer.
 * @param table the table whose rows they join. Dates must not give its text a second spelling.
 */
export async function checkValues(
  connection: DuckDBConnection,
  rows: string,
  given: readonly AssignedColumn[],
  table?: Pick<StoredTable, 'name'> & Partial<Pick<StoredTable, 'files'>>,
): Promise<void> {
  if (table?.files) for (const { to, type } of given) refuseOtherSpelling(table.name, to, type, table.files);
  const checks = given.flatMap(({ to, name, type }) => {
    const value = quotedName(name);
    const lossChecks = isLossless(type, to.type)
      ? []
      : [{ to, isNull: false, sql: `first(cast(${value} as varchar)) filter (where ${isLossySql(value, type, to.type)})` }];
    return to.isRequired ? [...lossChecks, { to, isNull: true, sql: `first('null') filter (where ${value} is null)` }] : lossChecks;
  });
  await checkIntervals(connection, rows, given);
  await checkMixedZones(connection, rows, given);
  if (checks.length === 0) return;
  const [row] = (await connection.runAndReadAll(`select ${checks.map(({ sql }) => sql).join(', ')} from ${rows}`)).getRows();
  for (const [i, { to, isNull }] of checks.entries()) {
    if (row![i] === null) continue;
    const details = isNull
      ? { sqlState: NOT_NULL_VIOLATION }
      : { sqlState: DATA_EXCEPTION, ...(to.type === 'BLOB' && { hint: BLOB_HINT }) };
    throw new SqlError('InvalidSql', `${String(row![i])} does not fit into the column ${to.name}, which is ${typeOf(to)}`, { details });
  }
}

/** Throws InvalidSql for an interval that its column would change, because an earlier release has created it with Parquet's own type. */
async function checkIntervals(connection: DuckDBConnection, rows: string, given: readonly AssignedColumn[]): Promise<void> {
  for (const { name, to } of given.filter(({ to }) => to.type === 'INTERVAL' && hasEarlierForm(to))) {
    const value = `try_cast(${quotedName(name)} as interval)`;
    const lost = await connection.runAndReadAll(`select ${value}::varchar from ${rows} where ${isLostInParquet(value)} limit 1`);
    const hint = `It has the format of version 0.4, which holds ${INTERVAL_LIMITS}. To convert it, run: alter table … alter ${quotedName(to.name)} type interval`;
    for (const [found] of lost.getRows())
      throw new SqlError('InvalidSql', `the interval ${found} does not fit into the column ${to.name}`, {
        details: { sqlState: DATA_EXCEPTION, hint },
      });
  }
}

const BLOB_HINT = "For hexadecimal digits, use unhex('6869'). For the bytes of a text, use encode('hi').";

const typeOf = ({ type, isRequired }: TableColumn): string => (isRequired ? `${type} not null` : type);

const isLossless = (from: string, to: string): boolean => from === to || to === 'VARCHAR';

/** Builds a SQL condition that is true if casting the value from type `from` to type `to` is lossy. */
function isLossySql(value: string, from: string, to: string): string {
  if (from === 'VARCHAR') {
    const [cast, isLossy] = [`try_cast(${value} as ${to})`, isLossyTextSql(value, to)];
    // Most numbers and times are spelled as their value prints, which spares them the slow checks.
    const shortcut = isOrdered(to) && isLossy !== 'false' ? `when ${cast}::varchar = ${value} then false` : '';
    return `case when ${value} is null then false ${shortcut} else ${cast} is null or ${isLossy} end`;
  }
  if (from === 'VARCHAR[]' && LIST_ENDING.test(to)) return isLossyListSql(value, to);
  const differs = (stored: string): string => `cast(${stored} as ${from}) is distinct from ${value}`;
  const cast = `try_cast(${value} as ${to})`;
  // DuckDB has no cast from a union to its member, and refuses some from BIGNUM that would fit.
  if (isComparedAsText(to) && isComparedAsText(from)) return `${cast}::varchar is distinct from ${value}::varchar`;
  if (isComparedAsText(to)) return `${value} is not null and try_cast(${cast}::varchar as ${from}) is distinct from ${value}`;
  // The double 0.1 has no exact float, but the float prints as 0.1 again, so it is accepted.
  return from === 'DOUBLE' && to === 'FLOAT' ? `${differs(cast)} and ${differs(`${cast}::varchar`)}` : differs(cast);
}

const isComparedAsText = (type: string): boolean =>
  leavesOf(parseType(type)).some((leaf) => leaf.kind === 'union' || scalarName(leaf) === 'BIGNUM');

const isLossyListSql = (texts: string, to: string): string =>
  `list_bool_or(list_transform(${texts}, lambda item: ${isLossySql('item', 'VARCHAR', to.replace(LIST_ENDING, ''))}))`;

const FRACTION_DIGITS: Readonly<Record<string, number>> = { TIMESTAMP_S: 0, TIMESTAMP_MS: 3, TIMESTAMP_NS: 9, TIME_NS: 9 };

/** Like `isLossySql`, for a string that DuckDB can cast. Formatting doesn't matter, so 7.5 fits two decimals, but leading zeros (007) are refused. */
function isLossyTextSql(text: string, to: string): string {
  const cast = `try_cast(${text} as ${to})`;
  const matches = (pattern: string): string => `regexp_matches(${text}, '${pattern}', 'i')`;
  if (LIST_ENDING.test(to)) return isLossyListSql(`try_cast(${text} as varchar[])`, to);
  if (to === 'FLOAT' || to === 'DOUBLE') {
    const isRounded = `${matches('^-?[0-9]+$')} and try_cast(${cast} as hugeint) <> try_cast(${text} as hugeint)`;
    return `(${isRounded}) or (isinf(${cast}) and not ${matches('inf')}) or (${cast} = 0 and ${matches('^[^e]*[1-9]')})`;
  }
  const [isExact, scale = '0'] = /^(?:U?\w*INT|U?INTEGER|BIGNUM|DECIMAL\(\d+,(\d+)\))$/.exec(to) ?? [];
  if (isExact) return `${decimalsOf(text)} > ${scale} or ${matches('^\\s*[-+]?0[0-9]')}`;
  // DuckDB parses 01/02/03 as a date in the year 1. It also ignores text after a date, such as Postgres' `BC`.
  const hasShortYear = matches('^\\s*[0-9]{1,2}[-/]');
  if (to === 'DATE') return `${hasShortYear} or try_cast(${cast} as timestamp) is distinct from try_cast(${text} as timestamp)`;
  if (/^TIME(STAMP)?(_[MN]?S| WITH TIME ZONE)?$/.test(to)) {
    const digits = FRACTION_DIGITS[to] ?? 6;
    const isCut = `${hasShortYear} or ${matches(`:[0-9]+\\.[0-9]{${digits}}0*[1-9]`)}`;
    // DuckDB ignores words after a time of day, even PM.
    if (!to.startsWith('TIMESTAMP')) return `${isCut} or (${matches(':.*[a-z]')} and not ${matches('[0-9] ?(z|utc)$')})`;
    return to.endsWith('ZONE') ? `${isCut} or ${hasMisreadZoneSql(text)}` : isCut;
  }
  // DuckDB would decode only the first pair of hex digits as a byte, and the rest as characters.
  return to === 'BLOB' ? matches('^\\\\x([0-9a-f]{2}){2,}$') : 'false';
}

/** SQL for the decimal places that a number needs: 2 for `1.250` and `125e-2`. Comparing doubles would miss digits after the 17th. */
function decimalsOf(text: string): string {
  const part = (group: number): string =>
    `regexp_extract(replace(${text}, '_', ''), '^\\s*[-+]?([0-9]*)\\.?([0-9]*)(?:[eE]([-+]?[0-9]+))?', ${group})`;
  const digits = `nullif(rtrim(${part(1)} || ${part(2)}, '0'), '')`;
  return `coalesce(length(${digits}) - length(${part(1)}) - coalesce(try_cast(${part(3)} as integer), 0), 0)`;
}
