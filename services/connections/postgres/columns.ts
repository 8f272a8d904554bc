import { quotedName } from '../../base/sql-quote.ts';
import { decimalOrText, type IncomingColumn, TIMESTAMPTZ } from '../core/incoming-columns.ts';
import type { SelectAs } from '../core/set-types.ts';
import type { PostgresLink } from './link.ts';
import type { ResultField } from './message-tap.ts';

/** All other types arrive as text. So do interval and timetz, because Parquet would change their values. */
const TYPES: Record<string, string> = {
  bool: 'BOOLEAN',
  int2: 'SMALLINT',
  int4: 'INTEGER',
  int8: 'BIGINT',
  oid: 'BIGINT',
  float4: 'FLOAT',
  float8: 'DOUBLE',
  bytea: 'BLOB',
  uuid: 'UUID',
  json: 'JSON',
  jsonb: 'JSON',
  date: 'DATE',
  time: 'TIME',
  timestamp: 'TIMESTAMP',
  timestamptz: TIMESTAMPTZ,
};

/** The columns of a table expression. Postgres describes a domain as its base type. */
export async function describeColumns(link: PostgresLink, relation: string): Promise<IncomingColumn[]> {
  return columnsOfFields(link, await link.describe(`select * from ${relation}`));
}

export async function columnsOfFields(link: PostgresLink, fields: readonly ResultField[]): Promise<IncomingColumn[]> {
  const types = await link.query(
    `select format_type(t.oid, f.modifier) as name, item.oid as item,
       case when t.typnamespace = 'pg_catalog'::regnamespace then coalesce(item.typname, t.typname) end as built_in
     from unnest('{${fields.map(({ typeId }) => typeId)}}'::oid[], '{${fields.map(({ modifier }) => modifier)}}'::int[])
       with ordinality as f (id, modifier, n)
     left join pg_type t on t.oid = f.id
     left join pg_type item on item.oid = t.typelem and item.typarray = t.oid and item.typdelim = ','
     order by f.n`,
  );
  return fields.map(({ name }, i) => {
    const { name: sourceType, item, built_in: builtIn } = types[i]!;
    const value = quotedName(name);
    // The cast removes the padding of char(n), which Postgres ignores in comparisons.
    const sent = builtIn === 'bpchar' ? `${value}::text${item === null ? '' : '[]'}` : value;
    return {
      name,
      sourceType: sourceType!,
      type: builtIn === 'numeric' ? numericType(sourceType!) : (TYPES[builtIn ?? ''] ?? 'VARCHAR'),
      isList: item !== null,
      selectSql: item === null ? sent : listSql(sent),
      asTextSql: `${value}::text`,
    };
  });
}

/** Postgres's own casts decide the digits of a float, and know how money is written. */
export const selectAs: SelectAs = ({ name, type, sourceType, isList, selectSql, asTextSql }, wanted) => {
  if (wanted === 'VARCHAR') return asTextSql;
  const isFloat = type === 'FLOAT' || type === 'DOUBLE';
  if (!isFloat && !/^money(\[\])?$/.test(sourceType)) return selectSql;
  const cast = `${quotedName(name)}::${isFloat && wanted.startsWith('DOUBLE') ? 'float8' : 'numeric'}`;
  return isList ? listSql(`(${cast}[])`) : cast;
};

/** The scale can be negative, or larger than the precision. */
function numericType(name: string): string {
  const [, precision, scale = 0] = /\((\d+),(-?\d+)\)/.exec(name)?.map(Number) ?? [];
  if (precision === undefined) return 'VARCHAR';
  return scale < 0 ? decimalOrText(precision - scale, 0) : decimalOrText(Math.max(precision, scale), scale);
}

/** Postgres doesn't enforce the dimensions of a column, so each value is checked. */
const listSql = (value: string): string =>
  `case when array_ndims(${value}) > 1 or array_lower(${value}, 1) <> 1 then 'an array with the bounds ' || array_dims(${value}) else to_json(${value}::text::text[])::text end`;
