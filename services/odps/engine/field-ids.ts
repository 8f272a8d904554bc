import type { DuckDBType } from '@duckdb/node-api';
import { quotedName } from '../../datasets/client.ts';
import { fieldNumbers } from '../core/field-numbers.ts';

/** Builds the Parquet field ids of a column and its nested fields, for DuckDB's `field_ids`. Iceberg readers match columns by these ids. */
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
