import type { DuckDBType } from '@duckdb/node-api';
import { quotedName } from '../../datasets/client.ts';
import { fieldNumbers } from '../core/field-numbers.ts';

/**
 * The ids that a Parquet file gives to a column and to the fields within it, as DuckDB's `field_ids` takes them. By these, other engines find the columns of tables of
 * Iceberg, whatever their names.
 */
export function fieldIds(type: DuckDBType, id: number): string {
  const next = fieldNumbers(id);
  const idsOf = (type: DuckDBType, own: number): string => {
    const fields = fieldsOf(type).map(([name, field]) => `${quotedName(name)}: ${idsOf(field, next())}`);
    return fields.length === 0 ? String(own) : `{__duckdb_field_id: ${own}, ${fields.join(', ')}}`;
  };
  return idsOf(type, id);
}

function fieldsOf(type: DuckDBType): [name: string, type: DuckDBType][] {
  if ('entryNames' in type) return type.entryNames.map((name, i) => [name, type.entryTypes[i]!]);
  if ('keyType' in type)
    return [
      ['key', type.keyType],
      ['value', type.valueType],
    ];
  return 'valueType' in type ? [['element', type.valueType]] : [];
}
