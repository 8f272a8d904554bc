/** Stages return their result as Parquet, which would turn 128-bit integers into doubles and truncate intervals, so these are stored as text. */
import { castQuery } from '../../datasets/client.ts';
import type { ResultColumn } from '../session-contract.ts';

const QUOTED_NAME_OR_INEXACT_TYPE = /"(?:[^"]|"")*"|\b(U?HUGEINT|INTERVAL)\b/g;

type Columns = readonly Pick<ResultColumn, 'name' | 'type'>[];

/** Each column's type in the query (`given`) and in Parquet (`stored`). Types nested in lists and structs are replaced too. */
const typesOf = (columns: Columns) =>
  columns.map(({ name, type }) => {
    const given = String(type);
    return { name, given, stored: given.replace(QUOTED_NAME_OR_INEXACT_TYPE, (part, changed?: string) => (changed ? 'VARCHAR' : part)) };
  });

/** Wraps the last stage's query to cast to types that Parquet stores exactly. */
export const toStoredTypes = (sql: string, columns: Columns): string =>
  castQuery(
    `(${sql}\n)`,
    typesOf(columns).map(({ name, given, stored }) => ({ name, from: given, to: stored })),
  ) ?? sql;

/** Casts the stored result back to the query's types. @param rows a table expression for `from` */
export const toResultTypes = (rows: string, columns: Columns): string =>
  castQuery(
    rows,
    typesOf(columns).map(({ name, given, stored }) => ({ name, from: stored, to: given })),
  ) ?? `from ${rows}`;
