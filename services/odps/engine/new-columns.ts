import { join } from 'node:path';
import type { DuckDBConnection } from '@duckdb/node-api';
import { type ColumnType, leavesOf, parseType } from '../../base/column-type.ts';
import { GenerationCache } from '../../base/generation-cache.ts';
import { jsonHash } from '../../base/json-hash.ts';
import { scalarName, storableSubstitute } from '../../base/stored-type.ts';
import { exactInParquet, quoted, quotedName } from '../../datasets/client.ts';
import { SqlError } from '../contract.ts';
import { type ColumnForm, needsPortableForm, withFormOf } from '../core/column-form.ts';
import type { RowColumn } from '../core/load-target.ts';
import type { OpenQuery } from './open-query.ts';

type Workspace = Pick<OpenQuery, 'connection' | 'directory'>;

/** Whether the cluster may have portable columns. It is asked only if a column needs that. */
export type AllowsPortable = () => Promise<boolean>;

/** Each load asks for the types of its columns. */
const spelledTypes = new GenerationCache<string[]>(1_000);

/** The new columns of a table for those of some rows, with types as DuckDB spells them. Errors: InvalidSql if one can't be stored. */
export async function storableColumns<Column extends RowColumn>(
  workspace: Workspace,
  columns: readonly Column[],
  allowsPortable: AllowsPortable,
): Promise<(Column & ColumnForm)[]> {
  for (const column of columns) checkStorable(column);
  const nulls = `(select ${columns.map(({ type }) => `cast(null as ${type})`).join(', ')})`;
  const types = await spelledTypes.orCompute(jsonHash(nulls), () => typesOf(workspace.connection, nulls));
  const isPortable = types.some(needsPortableForm) && (await allowsPortable());
  const storable: (Column & ColumnForm)[] = [];
  for (const [i, type] of types.entries()) {
    const column = columns[i]!;
    if (!needsPortableForm(type)) storable.push(withFormOf(column, { type }));
    else if (isPortable) storable.push(withFormOf(column, { type, isPortable }));
    else storable.push(withFormOf(column, { type: await earlierType(workspace, column) }));
  }
  return storable;
}

function checkStorable({ name, type }: RowColumn): void {
  const substitute = storableSubstitute(parseType(type));
  if (substitute === undefined) return;
  const hint = `Cast it, as in ${quotedName(name)}::${substitute}.`;
  throw new SqlError('InvalidSql', `the column ${name} has a type that tables can't store: ${type}`, { details: { hint } });
}

/** Releases before 0.5 refuse these inside another type. */
const ONLY_AS_COLUMNS = ['INTERVAL', 'VARIANT'];

/** The type that releases before 0.5 give the column: what DuckDB reads back from Parquet. Errors: InvalidSql if they refuse it. */
async function earlierType({ connection, directory }: Workspace, { name, type }: RowColumn): Promise<string> {
  const isRefused = (leaf: ColumnType): boolean => leaf.kind === 'union' || ONLY_AS_COLUMNS.includes(scalarName(leaf));
  if (!ONLY_AS_COLUMNS.includes(type) && leavesOf(parseType(type)).some(isRefused))
    throw new SqlError('InvalidSql', `the column ${name} has the type ${type}, which tables can't store ${UNTIL_UPGRADED}`);
  const path = quoted(join(directory, 'column.parquet'));
  await connection.run(`copy (select cast(null as ${exactInParquet(type)}) where false) to ${path} (format parquet)`);
  return (await typesOf(connection, `read_parquet(${path})`))[0]!;
}

const UNTIL_UPGRADED = 'until all hosts are up and run version 0.5 or later';

/** Says which of the `stored` columns lack the type of their rows, because an earlier release may still run. */
export const earlierTypeNotes = (given: readonly RowColumn[], stored: readonly RowColumn[]): string[] =>
  stored.flatMap(({ name, type }) => {
    const wanted = given.find((column) => column.name === name)?.type ?? type;
    const isEarlier = needsPortableForm(wanted) && !needsPortableForm(type);
    return isEarlier ? `the column ${name} gets the type ${type}, because tables can't store ${wanted} ${UNTIL_UPGRADED}` : [];
  });

async function typesOf(connection: DuckDBConnection, rows: string): Promise<string[]> {
  const described = await connection.runAndReadAll(`select column_type from (describe from ${rows})`);
  return described.getRows().map(([type]) => String(type));
}
