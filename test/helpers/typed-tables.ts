/** Seeded tables with a column of each of DuckDB's types and some nested ones, and a plain DuckDB that says what they hold. */
import { type DuckDBConnection, DuckDBInstance } from '@duckdb/node-api';
import type { Random } from '../../services/base/random.ts';
import { quoted, quotedName } from '../../services/base/sql-quote.ts';
import { restoredSql } from '../../services/base/stored-type.ts';
import { seededRandom } from './seeded-random.ts';

/** Deliberately not the product's tree of types. */
export type Shape =
  | { kind: 'leaf'; sql: string }
  | { kind: 'list'; sql: string; item: Shape; size?: number }
  | { kind: 'map'; sql: string; key: Shape; value: Shape }
  | { kind: 'struct' | 'union'; sql: string; fields: [name: string, shape: Shape][] };

export interface TypedColumn {
  name: string;
  shape: Shape;
}

export interface TypedTable {
  /** Without the first column, `id`. */
  columns: TypedColumn[];
  /** A query for new random rows with these ids. */
  rows(...ids: number[]): string;
}

const signed = (bits: number): string[] => [-(2n ** BigInt(bits - 1)), 2n ** BigInt(bits - 1) - 1n, 0, 7].map(String);
const unsigned = (bits: number): string[] => [2n ** BigInt(bits) - 1n, 2n ** BigInt(bits - 1), 0, 7].map(String);
const MOMENTS = ['infinity', '-infinity', '1969-12-31 23:59:59', '2026-03-29 02:30:00'];
const FAR_MOMENTS = [...MOMENTS, '0001-02-03 (BC) 04:05:06', '0044-03-15 (BC) 12:00:00', '12345-01-01 00:00:00'];

/** The awkward values of each type, as text. */
const LEAVES: Readonly<Record<string, readonly string[]>> = {
  BOOLEAN: ['true', 'false'],
  TINYINT: signed(8),
  SMALLINT: signed(16),
  INTEGER: signed(32),
  BIGINT: signed(64),
  HUGEINT: ['9'.repeat(38), `-${'9'.repeat(38)}`, '9007199254740993', '0', '90'],
  UTINYINT: unsigned(8),
  USMALLINT: unsigned(16),
  UINTEGER: unsigned(32),
  UBIGINT: unsigned(64),
  UHUGEINT: unsigned(128),
  BIGNUM: ['7'.repeat(60), '-12', '0', '100'],
  FLOAT: ['0.1', '3.4028235e38', 'nan', '-inf', '16777216'],
  DOUBLE: ['0.30000000000000004', '5e-324', 'nan', 'inf', '-1e21'],
  'DECIMAL(4,1)': ['-999.9', '0.1', '0'],
  'DECIMAL(38,10)': ['1234567890123456789012345678.0123456789', '-0.0000000001'],
  VARCHAR: ['', 'NULL', ` it's "a, b" `, '飞天\n\\', '007', '[{=}]'],
  BLOB: ['', '\\x00\\xFF', '\\x5Cx41', 'plain'],
  BIT: ['0', '0010', '101010101'],
  UUID: ['00000000-0000-0000-0000-000000000001', 'ffffffff-ffff-4fff-8fff-ffffffffffff'],
  JSON: ['{"a":[1,null]}', '"text"', '1.5'],
  "ENUM('low', 'it''s, (high)', '10', '9')": ['low', "it's, (high)", '10', '9'],
  DATE: FAR_MOMENTS.map((moment) => moment.replace(/ [\d:]+$/, '')),
  TIME: ['00:00:00', '23:59:59.999999', '12:00:00.5'],
  TIME_NS: ['00:00:00.000000001', '23:59:59.999999999', '12:00:00'],
  'TIME WITH TIME ZONE': ['12:00:00+05:30', '00:00:00.000001-15:59:59', '08:00:00+00', '01:00:00+00:00:30'],
  TIMESTAMP: [...FAR_MOMENTS, '1969-12-31 23:59:59.999999'],
  TIMESTAMP_S: FAR_MOMENTS,
  TIMESTAMP_MS: [...FAR_MOMENTS, '1969-12-31 23:59:59.999'],
  TIMESTAMP_NS: [...MOMENTS, '1969-12-31 23:59:59.999999999'],
  'TIMESTAMP WITH TIME ZONE': [...FAR_MOMENTS, '2026-01-01 00:00:00.000001+05:30'],
  INTERVAL: ['-1 microsecond', '1 month -1 day', '-3 days -04:05:06.000007', '5000 hours', '0 seconds', '2562047788 hours 1 microsecond'],
  GEOMETRY: ['POINT (0.1 0.30000000000000004)', 'LINESTRING (0 0, 1 1)'],
};

const VARIANTS = ['7', "'text'", "date 'infinity'", "{a: [1.5], b: 'x'}", '[true, null]'];
const FIELD_NAMES = ['tag', 'a "b", c)', 'from', 'Größe[]'];
const NESTED_COLUMNS = 12;

const leaf = (sql: string): Shape => ({ kind: 'leaf', sql });
const pick = <T>(random: Random, all: readonly T[]): T => all[random.int(all.length)]!;

const withFields = (kind: 'struct' | 'union', fields: [string, Shape][]): Shape => ({
  kind,
  sql: `${kind.toUpperCase()}(${fields.map(([name, { sql }]) => `${quotedName(name)} ${sql}`).join(', ')})`,
  fields,
});
const leafFields = (...types: string[]): [string, Shape][] => types.map((type) => [type.toLowerCase(), leaf(type)]);

/** The text of a value would tell neither the member of the inner union, nor whether the JSON is a string. */
const UNION_OF_UNIONS = withFields('union', [
  ['inner', withFields('union', leafFields('VARCHAR', 'JSON', 'BIT'))],
  ['mixed', withFields('struct', leafFields('JSON', 'INTERVAL'))],
]);

export function typedTable(seed: number): TypedTable {
  const random = seededRandom(seed);
  const nested = Array.from({ length: NESTED_COLUMNS }, (_, i) => nestedShape(random, NESTINGS[i % NESTINGS.length]!, 2));
  const withVariants = NESTINGS.map((nesting) => nestedShape(random, nesting, 2, true));
  const shapes = [...[...Object.keys(LEAVES), 'VARIANT'].map(leaf), ...nested, ...withVariants, UNION_OF_UNIONS];
  const columns = shapes.map((shape, i) => ({ name: `c${i}_${/^\w+/.exec(shape.sql)![0].toLowerCase()}`, shape }));
  const row = (id: number): string => `(${[id, ...columns.map(({ shape }) => valueSql(random, shape))].join(', ')})`;
  return { columns, rows: (...ids) => `from (values ${ids.map(row).join(', ')}) as given(id, ${columns.map(({ name }) => name)})` };
}

const NESTINGS = ['list', 'array', 'struct', 'map', 'union'] as const;

function nestedShape(random: Random, nesting: (typeof NESTINGS)[number], depth: number, variants = false): Shape {
  const leaves = Object.keys(LEAVES);
  const inner = (): Shape => {
    if (depth > 0 && random.int(3) === 0) return nestedShape(random, pick(random, NESTINGS), depth - 1, variants);
    return leaf(variants && random.int(2) === 0 ? 'VARIANT' : pick(random, leaves));
  };
  if (nesting === 'list' || nesting === 'array') {
    const item = inner();
    return nesting === 'list' ? { kind: 'list', sql: `${item.sql}[]`, item } : { kind: 'list', sql: `${item.sql}[2]`, item, size: 2 };
  }
  if (nesting === 'map') {
    const key = leaf(pick(random, leaves));
    const value = inner();
    return { kind: 'map', sql: `MAP(${key.sql}, ${value.sql})`, key, value };
  }
  const fields = FIELD_NAMES.slice(random.int(3)).map((name): [string, Shape] => [name, inner()]);
  return withFields(nesting, fields);
}

function valueSql(random: Random, shape: Shape, mayBeNull = true): string {
  const cast = (sql: string): string => `cast(${sql} as ${shape.sql})`;
  if (mayBeNull && random.int(6) === 0) return cast('null');
  switch (shape.kind) {
    case 'leaf':
      return cast(shape.sql === 'VARIANT' ? pick(random, VARIANTS) : quoted(pick(random, LEAVES[shape.sql]!)));
    case 'list':
      return cast(`[${Array.from({ length: shape.size ?? random.int(3) }, () => valueSql(random, shape.item))}]`);
    case 'map':
      return cast(random.int(4) === 0 ? 'map {}' : `map([${valueSql(random, shape.key, false)}], [${valueSql(random, shape.value)}])`);
    case 'struct':
      return cast(`struct_pack(${shape.fields.map(([name, field]) => `${quotedName(name)} := ${valueSql(random, field)}`)})`);
    case 'union': {
      const [name, member] = pick(random, shape.fields);
      return cast(`union_value(${quotedName(name)} := ${valueSql(random, member)})`);
    }
  }
}

/** A query for each cell of `rows` as text that tells its type and value. JSON adds the members of unions, and the hash what DuckDB's text hides. */
export function cellsQuery(rows: string, columns: readonly TypedColumn[]): string {
  const cells = columns.map(({ name, shape }) => {
    const hash = shape.sql.includes('VARIANT') ? '' : `, hash(${name})`;
    return `concat_ws(' | ', id, '${name}', typeof(${name}), ${name}::varchar, to_json(${name})::varchar${hash})`;
  });
  return `select unnest([${cells.join(', ')}]) as cell from ${rows} order by 1`;
}

export const columnsWithout = (columns: readonly TypedColumn[], types: RegExp): TypedColumn[] =>
  columns.filter(({ shape }) => !types.test(shape.sql));

export const selectionOf = (table: string, columns: readonly TypedColumn[]): string =>
  `select id, ${columns.map(({ name }) => name)} from ${table}`;

/** A relation with the rows of a Parquet file, cast to the types of the columns. */
export const castFile = (path: string, columns: readonly TypedColumn[]): string =>
  `(select id, ${columns.map(({ name, shape }) => `${restoredSql(name, shape.sql)} as ${name}`)} from ${quoted(path)})`;

/** A query whose answer depends on how each column compares and sorts. */
export function orderQuery(rows: string, columns: readonly TypedColumn[]): string {
  const comparable = columns.filter(({ shape }) => shape.kind === 'leaf' && shape.sql in LEAVES && shape.sql !== 'GEOMETRY');
  const parts = comparable.map(({ name, shape }) => {
    const bound = `cast(${quoted(LEAVES[shape.sql]!.at(-1)!)} as ${shape.sql})`;
    return `select concat('${name} ', list(id order by ${name}, id)::varchar) as cell from ${rows} where ${name} >= ${bound}`;
  });
  return `${parts.join(' union all ')} order by 1`;
}

export interface Peer {
  connection: DuckDBConnection;
  /** The first column of a query's rows. */
  cells(sql: string): Promise<string[]>;
  close(): void;
}

export async function openPeer(): Promise<Peer> {
  const instance = await DuckDBInstance.create(':memory:', { threads: '1' });
  const connection = await instance.connect();
  await connection.run("set TimeZone = 'UTC'; set Calendar = 'gregorian'");
  return {
    connection,
    cells: async (sql) => (await connection.runAndReadAll(sql)).getRows().map(([cell]) => String(cell)),
    close() {
      connection.closeSync();
      instance.closeSync();
    },
  };
}
