import type { DuckDBConnection } from '@duckdb/node-api';
import { parseType } from '../../base/column-type.ts';
import { GenerationCache } from '../../base/generation-cache.ts';
import { jsonHash } from '../../base/json-hash.ts';
import { storableSubstitute } from '../../base/stored-type.ts';
import { quotedName } from '../../datasets/client.ts';
import { SqlError } from '../contract.ts';
import { type ColumnForm, needsPortableForm, withFormOf } from '../core/column-form.ts';
import type { RowColumn } from '../core/load-target.ts';

/** Each load asks for the types of its columns. */
const spelledTypes = new GenerationCache<string[]>(1_000);

/** The new columns of a table for those of some rows, with types as DuckDB spells them. Errors: InvalidSql if one can't be stored. */
export async function storableColumns<Column extends RowColumn>(
  { connection }: { connection: DuckDBConnection },
  columns: readonly Column[],
): Promise<(Column & ColumnForm)[]> {
  for (const column of columns) checkStorable(column);
  const nulls = `(select ${columns.map(({ type }) => `cast(null as ${type})`).join(', ')})`;
  const types = await spelledTypes.orCompute(jsonHash(nulls), () => typesOf(connection, nulls));
  return types.map((type, i) => withFormOf(columns[i]!, { type, ...(needsPortableForm(type) && { isPortable: true }) }));
}

function checkStorable({ name, type }: RowColumn): void {
  const substitute = storableSubstitute(parseType(type));
  if (substitute === undefined) return;
  const hint = `Cast it, as in ${quotedName(name)}::${substitute}.`;
  throw new SqlError('InvalidSql', `the column ${name} has a type that tables can't store: ${type}`, { details: { hint } });
}

async function typesOf(connection: DuckDBConnection, rows: string): Promise<string[]> {
  const described = await connection.runAndReadAll(`select column_type from (describe from ${rows})`);
  return described.getRows().map(([type]) => String(type));
}
