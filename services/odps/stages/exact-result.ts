/** Stages give their result as Parquet, which would make doubles of long integers, and lose parts of intervals. So these are text there. */
import { castQuery } from '../../datasets/client.ts';
import type { ResultColumn } from '../session-contract.ts';

const CHANGED = /"(?:[^"]|"")*"|\b(U?HUGEINT|INTERVAL)\b/g;

type Columns = readonly Pick<ResultColumn, 'name' | 'type'>[];

/** The types of columns as the query gives them, and as they are stored. Also within lists and structs. */
const typesOf = (columns: Columns) =>
  columns.map(({ name, type }) => {
    const given = String(type);
    return { name, given, stored: given.replace(CHANGED, (part, changed?: string) => (changed ? 'VARCHAR' : part)) };
  });

/** The query of the last stage, with the types that Parquet can hold. */
export const toStoredTypes = (sql: string, columns: Columns): string =>
  castQuery(
    `(${sql}\n)`,
    typesOf(columns).map(({ name, given, stored }) => ({ name, from: given, to: stored })),
  ) ?? sql;

/** The result with the types that the query gives. @param rows what can stand behind `from` */
export const toResultTypes = (rows: string, columns: Columns): string =>
  castQuery(
    rows,
    typesOf(columns).map(({ name, given, stored }) => ({ name, from: stored, to: given })),
  ) ?? `from ${rows}`;
