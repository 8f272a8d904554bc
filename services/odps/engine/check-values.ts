import type { DuckDBConnection } from '@duckdb/node-api';
import { quotedName } from '../../fuxi/client.ts';
import { SqlError } from '../contract.ts';
import type { TableColumn } from '../core/table-columns.ts';

/** A column of a table, and what it gets from the result of a query. */
export interface GivenColumn {
  to: TableColumn;
  /** In the result. */
  name: string;
  type: string;
}

/** Throws InvalidSql if a value is missing, or would change in the type of its column, such as 7.5 in a column of whole numbers. */
export async function checkValues(connection: DuckDBConnection, rows: string, given: readonly GivenColumn[]): Promise<void> {
  const checks = given.flatMap(({ to, name, type }) => {
    const value = quotedName(name);
    const changed = isKept(type, to.type)
      ? []
      : [{ to, sql: `first(cast(${value} as varchar)) filter (where ${changes(value, type, to.type)})` }];
    return to.isRequired ? [...changed, { to, sql: `first('null') filter (where ${value} is null)` }] : changed;
  });
  await checkIntervals(
    connection,
    rows,
    given.map(({ name, to }) => ({ name, type: to.type })),
  );
  if (checks.length === 0) return;
  const [row] = (await connection.runAndReadAll(`select ${checks.map(({ sql }) => sql).join(', ')} from ${rows}`)).getRows();
  for (const [i, { to }] of checks.entries())
    if (row![i] !== null)
      throw new SqlError('InvalidSql', `${String(row![i])} does not fit into the column ${to.name}, which is ${typeOf(to)}`);
}

/** Throws InvalidSql for an interval that Parquet would change. It stores whole milliseconds in 32 bits, and nothing below zero. */
export async function checkIntervals(
  connection: DuckDBConnection,
  rows: string,
  columns: readonly { name: string; type: string }[],
): Promise<void> {
  for (const { name } of columns.filter(({ type }) => type === 'INTERVAL')) {
    const value = `try_cast(${quotedName(name)} as interval)`;
    const isNegative = ['year', 'month', 'day', 'hour', 'minute', 'microsecond'].map((part) => `${part}(${value}) < 0`).join(' or ');
    const changes = `microsecond(${value}) % 1000 <> 0 or hour(${value}) >= ${INTERVAL_HOURS_MAX} or ${isNegative}`;
    for (const [found] of (await connection.runAndReadAll(`select ${value}::varchar from ${rows} where ${changes} limit 1`)).getRows())
      throw new SqlError('InvalidSql', `the interval ${found} can't be stored in Parquet`, { details: { hint: INTERVALS } });
  }
}

const INTERVAL_HOURS_MAX = Math.floor(2 ** 32 / 3_600_000);
const INTERVALS = `It holds only whole milliseconds, no negative parts, and less than ${INTERVAL_HOURS_MAX} hours beside the days. Store seconds instead: epoch(…).`;

const typeOf = ({ type, isRequired }: TableColumn): string => (isRequired ? `${type} not null` : type);

const isKept = (from: string, to: string): boolean => from === to || to === 'VARCHAR';

/** Texts are read as people write them: 7.5 fits a column with two decimals. Only 007 is no number. */
function changes(value: string, from: string, to: string): string {
  const cast = `try_cast(${value} as ${to})`;
  if (from !== 'VARCHAR') return `cast(${cast} as ${from}) is distinct from ${value}`;
  if (to === 'FLOAT' || to === 'DOUBLE')
    return `${value} is not null and (${cast} is null or (regexp_full_match(${value}, '-?[0-9]+') and try_cast(${cast} as hugeint) <> try_cast(${value} as hugeint)))`;
  const wider = /^(U?\w*INT|U?INTEGER|DECIMAL\(.*\))$/.test(to) ? 'DOUBLE' : to === 'DATE' ? 'TIMESTAMP' : undefined;
  const isLess = wider === undefined ? 'false' : `cast(${cast} as ${wider}) <> try_cast(${value} as ${wider})`;
  const hasZeros = wider === 'DOUBLE' ? `regexp_matches(${value}, '^\\s*[-+]?0[0-9]')` : 'false';
  return `${value} is not null and (${cast} is null or ${isLess} or ${hasZeros})`;
}
