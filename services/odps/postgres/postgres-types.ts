import { type DuckDBType, DuckDBTypeId as Id } from '@duckdb/node-api';

export interface PostgresType {
  readonly name: string;
  readonly oid: number;
  /** Size of a value; -1 if variable. */
  readonly bytes: number;
  readonly arrayOid: number;
  /** `typcategory` in `pg_type`. */
  readonly category: string;
  /** The same type in the SQL engine (DuckDB). */
  readonly sql: string;
  /** The element type, if this is an array. */
  readonly item?: PostgresType;
}

/** Name, oid, size, array oid, category and the engine's name. The oids are fixed in Postgres, and clients rely on them. */
const SCALARS = [
  ['bool', 16, 1, 1000, 'B', 'boolean'],
  ['bytea', 17, -1, 1001, 'U', 'blob'],
  ['char', 18, 1, 1002, 'Z', 'varchar'],
  ['name', 19, 64, 1003, 'S', 'varchar'],
  ['int8', 20, 8, 1016, 'N', 'bigint'],
  ['int2', 21, 2, 1005, 'N', 'smallint'],
  ['int4', 23, 4, 1007, 'N', 'integer'],
  ['text', 25, -1, 1009, 'S', 'varchar'],
  ['oid', 26, 4, 1028, 'N', 'bigint'],
  ['json', 114, -1, 199, 'U', 'json'],
  ['float4', 700, 4, 1021, 'N', 'float'],
  ['float8', 701, 8, 1022, 'N', 'double'],
  ['unknown', 705, -2, 0, 'X', 'varchar'],
  ['bpchar', 1042, -1, 1014, 'S', 'varchar'],
  ['varchar', 1043, -1, 1015, 'S', 'varchar'],
  ['date', 1082, 4, 1182, 'D', 'date'],
  ['time', 1083, 8, 1183, 'D', 'time'],
  ['timestamp', 1114, 8, 1115, 'D', 'timestamp'],
  ['timestamptz', 1184, 8, 1185, 'D', 'timestamptz'],
  ['interval', 1186, 16, 1187, 'T', 'interval'],
  ['timetz', 1266, 12, 1270, 'D', 'timetz'],
  // The engine has no numeric without a scale. This one holds 20 digits before the decimal point and 18 after it.
  ['numeric', 1700, -1, 1231, 'N', 'decimal(38, 18)'],
  ['uuid', 2950, 16, 2951, 'U', 'uuid'],
  ['jsonb', 3802, -1, 3807, 'U', 'json'],
] as const;
type ScalarName = (typeof SCALARS)[number][0];

const scalars = SCALARS.map(([name, oid, bytes, arrayOid, category, sql]): PostgresType => ({ name, oid, bytes, arrayOid, category, sql }));
const arrays = scalars
  .filter(({ arrayOid }) => arrayOid > 0)
  .map((item): PostgresType => {
    return { name: `_${item.name}`, oid: item.arrayOid, bytes: -1, arrayOid: 0, category: 'A', sql: `${item.sql}[]`, item };
  });
export const POSTGRES_TYPES: readonly PostgresType[] = [...scalars, ...arrays];

const byOid = new Map(POSTGRES_TYPES.map((type) => [type.oid, type]));
const byName = new Map(POSTGRES_TYPES.map((type) => [type.name, type]));

export const postgresType = (name: string): PostgresType => byName.get(name)!;
export const typeByOid = (oid: number): PostgresType | undefined => byOid.get(oid);

const NAMES_BY_ENGINE_TYPE: Partial<Record<Id, ScalarName>> = {
  [Id.BOOLEAN]: 'bool',
  [Id.TINYINT]: 'int2',
  [Id.UTINYINT]: 'int2',
  [Id.SMALLINT]: 'int2',
  [Id.USMALLINT]: 'int4',
  [Id.INTEGER]: 'int4',
  [Id.UINTEGER]: 'int8',
  [Id.BIGINT]: 'int8',
  [Id.UBIGINT]: 'numeric',
  [Id.HUGEINT]: 'numeric',
  [Id.UHUGEINT]: 'numeric',
  [Id.BIGNUM]: 'numeric',
  [Id.DECIMAL]: 'numeric',
  [Id.FLOAT]: 'float4',
  [Id.DOUBLE]: 'float8',
  [Id.DATE]: 'date',
  [Id.TIME]: 'time',
  [Id.TIME_NS]: 'time',
  [Id.TIME_TZ]: 'timetz',
  [Id.TIMESTAMP]: 'timestamp',
  [Id.TIMESTAMP_S]: 'timestamp',
  [Id.TIMESTAMP_MS]: 'timestamp',
  [Id.TIMESTAMP_NS]: 'timestamp',
  [Id.TIMESTAMP_TZ]: 'timestamptz',
  [Id.INTERVAL]: 'interval',
  [Id.BLOB]: 'bytea',
  [Id.UUID]: 'uuid',
  // Postgres needs a declaration for each composite type, so these are sent as JSON.
  [Id.STRUCT]: 'json',
  [Id.MAP]: 'json',
  [Id.UNION]: 'json',
  [Id.VARIANT]: 'json',
};

/** Maps an engine type to the Postgres type that clients see. */
export function postgresTypeOf(type: DuckDBType): PostgresType {
  if (type.typeId === Id.LIST || type.typeId === Id.ARRAY) {
    const item = postgresTypeOf((type as { valueType: DuckDBType }).valueType);
    // Nested lists can be ragged, which Postgres arrays can't, so they are sent as JSON.
    return byOid.get(item.arrayOid) ?? postgresType('json');
  }
  if (type.alias?.toUpperCase() === 'JSON') return postgresType('json');
  return postgresType(NAMES_BY_ENGINE_TYPE[type.typeId] ?? 'text');
}

/** The type modifier (`atttypmod`): precision and scale, encoded as in Postgres. */
export function modifierOf(type: DuckDBType): number {
  return type.typeId === Id.DECIMAL ? ((type.width << 16) | type.scale) + 4 : -1;
}
