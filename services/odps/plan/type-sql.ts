import { quoted, quotedName } from '../../datasets/client.ts';
import { CannotSplit } from './cannot-split.ts';
import type { SqlType } from './plan-format.ts';

const PLAIN = new Set([
  'BOOLEAN',
  'TINYINT',
  'SMALLINT',
  'INTEGER',
  'BIGINT',
  'HUGEINT',
  'UTINYINT',
  'USMALLINT',
  'UINTEGER',
  'UBIGINT',
  'UHUGEINT',
  'FLOAT',
  'DOUBLE',
  'VARCHAR',
  'BLOB',
  'UUID',
  'DATE',
  'TIME',
  'TIMESTAMP',
  'TIMESTAMP_S',
  'TIMESTAMP_MS',
  'TIMESTAMP_NS',
  'TIMESTAMP WITH TIME ZONE',
  'INTERVAL',
]);

/** Writes a type of DuckDB's plan as SQL, exactly as DuckDB itself does. Throws CannotSplit for one that stages don't support. */
export function typeSql({ id, type_info: info }: SqlType): string {
  if (id === 'VARCHAR' && info?.alias === 'JSON') return 'JSON';
  if (info?.alias || info?.collation) throw new CannotSplit(`it has the type ${info.alias || `${id} COLLATE ${info.collation}`}`);
  if (PLAIN.has(id)) return id;
  if (id === 'NULL') return '"NULL"';
  if (id === 'DECIMAL' && info) return `DECIMAL(${info.width},${info.scale})`;
  if (id === 'LIST' && info?.child_type) return `${typeSql(info.child_type)}[]`;
  if (id === 'ARRAY' && info?.child_type) return `${typeSql(info.child_type)}[${info.size}]`;
  if (id === 'ENUM' && info?.values) return `ENUM(${info.values.map(quoted).join(', ')})`;
  if (id === 'MAP' && info?.child_type)
    return `MAP(${fieldsOf(info.child_type)
      .map(({ second }) => typeSql(second))
      .join(', ')})`;
  if (id === 'STRUCT')
    return `STRUCT(${fieldsOf({ id, type_info: info })
      .map((field) => `${quotedName(field.first)} ${typeSql(field.second)}`)
      .join(', ')})`;
  throw new CannotSplit(`it has the type ${id}`);
}

/** A struct's fields as DuckDB's pairs: `first` is the name, `second` the type. Throws for unnamed ones, as in `row(1, 2)`. */
export function fieldsOf({ type_info: info }: SqlType): { first: string; second: SqlType }[] {
  const fields = info?.child_types ?? [];
  if (fields.length === 0 || fields.some(({ first }) => first === '')) throw new CannotSplit('it has a struct without names');
  return fields;
}
