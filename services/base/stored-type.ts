/**
 * How DuckDB's types are stored in Parquet. DuckDB's own writer turns 128-bit integers into doubles, cuts intervals to positive milliseconds, and
 * drops the offset of a time. So each such type is stored as another one, and whoever knows the column's type restores it with `restoredSql`.
 *
 * Writing keeps each value, or fails.
 */
import {
  type ColumnType,
  DECIMAL_WIDTH_MAX,
  leavesOf,
  mapLeaves,
  parseType,
  scalar,
  TEXT,
  type TypedColumn,
  typeSql,
} from './column-type.ts';
import { quoted, quotedName } from './sql-quote.ts';

/**
 * - `task`: the table of a task.
 * - `table`: a SQL table. Other engines read its files, so they have only types of Iceberg.
 * - `transit`: rows that only DuckDB reads back, such as those between the stages of a query.
 */
export type StorageForm = 'task' | 'table' | 'transit';

const integerOf = (width: number): ColumnType => ({ kind: 'decimal', width, scale: 0 });

const IN_ALL_FORMS: Readonly<Record<string, ColumnType>> = {
  // Sums have this type, and other programs must see them as numbers.
  HUGEINT: integerOf(DECIMAL_WIDTH_MAX),
  // Hashes have this type, and most of them have 39 digits.
  UHUGEINT: TEXT,
  BIGNUM: TEXT,
  BIT: TEXT,
  GEOMETRY: TEXT,
  INTERVAL: TEXT,
  'TIME WITH TIME ZONE': TEXT,
  TIMESTAMP_S: scalar('TIMESTAMP'),
  TIMESTAMP_MS: scalar('TIMESTAMP'),
  // Parquet's writer takes a variant only as a whole column, and few readers of Iceberg know the type.
  VARIANT: scalar('BLOB'),
};

const STORED_AS: Readonly<Record<StorageForm, typeof IN_ALL_FORMS>> = {
  task: IN_ALL_FORMS,
  // Iceberg's readers take unsigned integers only up to 16 bits.
  table: { ...IN_ALL_FORMS, UINTEGER: scalar('BIGINT'), UBIGINT: integerOf(20), TIME_NS: TEXT },
  transit: { ...IN_ALL_FORMS, HUGEINT: TEXT },
};

/** The name of a scalar without its parameters, such as `GEOMETRY` for `GEOMETRY('OGC:CRS84')`. */
export const scalarName = (type: ColumnType): string => (type.kind === 'scalar' ? type.name.replace(/[(<].*/s, '') : '');

/** Unlike `leavesOf`, it also looks into unions. */
export const scalarNamesIn = (type: ColumnType): string[] =>
  leavesOf(type).flatMap((leaf) => (leaf.kind === 'union' ? leaf.members.flatMap((each) => scalarNamesIn(each.type)) : scalarName(leaf)));

export function storedType(type: ColumnType, form: StorageForm): ColumnType {
  // A runner of 0.4 would take the bytes for the variant's value.
  if (scalarName(type) === 'VARIANT' && form !== 'table') return type;
  return storedLeaves(type, form);
}

function storedLeaves(type: ColumnType, form: StorageForm): ColumnType {
  return mapLeaves(type, (leaf) => {
    if (leaf.kind === 'enum' || leaf.kind === 'empty') return TEXT;
    if (leaf.kind === 'union') return storedLeaves(unionAsStruct(leaf.members), form);
    return STORED_AS[form][scalarName(leaf)] ?? leaf;
  });
}

export const isStoredAsItIs = (type: ColumnType, form: StorageForm): boolean => typeSql(storedType(type, form)) === typeSql(type);

/** The struct that DuckDB casts to this union: the member's index, and then each member in its own type. */
const unionAsStruct = (members: readonly TypedColumn[]): ColumnType => ({
  kind: 'struct',
  fields: [{ name: tagName(members), type: scalar('UTINYINT') }, ...members],
});

export function tagName(members: readonly Pick<TypedColumn, 'name'>[]): string {
  let tag = 'tag';
  while (members.some(({ name }) => name.toLowerCase() === tag)) tag += '_';
  return tag;
}

/** SQL that converts `value`, a column of this type, to its stored type. */
export function storedSql(value: string, type: ColumnType, form: StorageForm): string {
  return isStoredAsItIs(type, form) ? value : `cast(${castableSql(value, type)} as ${typeSql(storedType(type, form))})`;
}

/** Converts the parts of a value that a cast to the stored type would change or refuse. */
function castableSql(value: string, type: ColumnType): string {
  return mapValuesSql(value, type, (leafValue, leaf) => {
    if (leaf.kind === 'union') return unionAsStructSql(leafValue, leaf.members, castableSql);
    if (scalarName(leaf) === 'VARIANT') return variantBytes(leafValue);
    if (scalarName(leaf) === 'TIME WITH TIME ZONE') return zonedTimeText(leafValue);
    return scalarName(leaf) === 'INTERVAL' ? intervalText(leafValue) : undefined;
  });
}

/** @param convert gets SQL for the value of a member */
export function unionAsStructSql(
  value: string,
  members: readonly TypedColumn[],
  convert: (member: string, type: ColumnType) => string,
): string {
  const memberSql = (name: string, type: ColumnType): string =>
    `cast(union_extract(${value}, ${quoted(name)}) as ${typeSql(withoutSizes(type))})`;
  const tag = `${quotedName(tagName(members))} := enum_code(union_tag(${value}))`;
  const fields = members.map(({ name, type }) => `${quotedName(name)} := ${convert(memberSql(name, type), type)}`);
  return `if(${value} is null, null, struct_pack(${tag}, ${fields.join(', ')}))`;
}

/** SQL that gives `value`, a column of a file, its declared type. */
export function restoredSql(value: string, text: string): string {
  const type = parseType(text);
  const steps = unionSteps(type);
  const decoded = replaceValuesSql(value, steps[0] ?? type, (inner, leaf) =>
    scalarName(leaf) === 'VARIANT' ? variantOf(inner) : undefined,
  );
  return [...steps.map(typeSql), text].reduce((sql, next) => `cast(${sql} as ${next})`, decoded);
}

/** The types between the stored one and this one. The first has no union, and each cast restores the next level of unions from the inside. */
function unionSteps(type: ColumnType): ColumnType[] {
  if (!hasUnion(type)) return [];
  const opened = mapLeaves(type, (leaf) => (leaf.kind === 'union' ? unionAsStruct(leaf.members) : leaf));
  return [...unionSteps(opened), opened];
}

export const hasUnion = (type: ColumnType): boolean => leavesOf(type).some(({ kind }) => kind === 'union');

/** Parquet's binary encoding of a variant: its metadata, and then its value. */
function variantBytes(value: string): string {
  const parts = `cast(variant_to_parquet_variant(${value}) as struct(metadata blob, value blob))`;
  return `if(${value} is null, null, list_transform([${parts}], lambda parts: parts['metadata'] || parts['value'])[1])`;
}

/** A file may also have Parquet's own type for a variant. */
const variantOf = (value: string): string =>
  `if(typeof(${value}) = 'BLOB', variant_bytes_to_variant(cast(${value} as blob)), cast(${value} as variant))`;

/** DuckDB can't parse its own text of an interval whose hours have ten digits. */
function intervalText(value: string): string {
  const units = ['year', 'month', 'day', 'hour', 'minute', 'microsecond'];
  const spelledOut = units.map((unit) => `${unit}(${value}), ' ${unit}s '`);
  return `if(abs(hour(${value})) >= 1000000000, concat(${spelledOut.join(', ')}), cast(${value} as varchar))`;
}

/** DuckDB prints an offset of 30 seconds as `+00:30`. */
function zonedTimeText(value: string): string {
  const text = `cast(${value} as varchar)`;
  return `if(abs(date_part('timezone', ${value})) % 3600 between 1 and 59, regexp_replace(${text}, ':..$', ':00\\0'), ${text})`;
}

/** Returns undefined for a leaf that stays. */
type ReplaceLeaf = (value: string, leaf: ColumnType) => string | undefined;

/** SQL for `value` with some leaves replaced, at any depth. */
export function mapValuesSql(value: string, type: ColumnType, replace: ReplaceLeaf): string {
  const withLists = `cast(${value} as ${typeSql(withoutSizes(type))})`;
  const replaced = replaceValuesSql(withLists, type, replace);
  return replaced === withLists ? value : replaced;
}

/** The same for a value without arrays. Its leaves may have other types than those of `type`. */
function replaceValuesSql(value: string, type: ColumnType, replace: ReplaceLeaf): string {
  const stays = (inner: ColumnType): boolean => leavesOf(inner).every((leaf) => replace('', leaf) === undefined);
  const visit = (sql: string, inner: ColumnType, depth: number): string => {
    const item = `item_${depth}`;
    if (stays(inner)) return sql;
    if (inner.kind === 'list') return `list_transform(${sql}, lambda ${item}: ${visit(item, inner.item, depth + 1)})`;
    if (inner.kind === 'map') {
      const entry = (part: 'key' | 'value'): string => `${part}: ${visit(`${item}['${part}']`, inner[part], depth + 1)}`;
      return `map_from_entries(list_transform(map_entries(${sql}), lambda ${item}: {${entry('key')}, ${entry('value')}}))`;
    }
    if (inner.kind !== 'struct') return replace(sql, inner)!;
    const fields = inner.fields.map(({ name, type }) => `${quotedName(name)} := ${visit(`${sql}[${quoted(name)}]`, type, depth)}`);
    return `if(${sql} is null, null, struct_pack(${fields.join(', ')}))`;
  };
  return visit(value, type, 0);
}

/** The type with lists in place of arrays, for which DuckDB has no `case`. */
export const withoutSizes = (type: ColumnType): ColumnType => mapLeaves(type, (leaf) => leaf);

/** If no file can hold a column of this type: the type to cast it to. */
export function storableSubstitute(type: ColumnType): string | undefined {
  const names = scalarNamesIn(type);
  if (names.includes('AGGREGATE_STATE')) return 'BLOB';
  if (names.includes('TYPE')) return 'VARCHAR';
  // A struct is a scalar if its fields have no names. DuckDB's own tables refuse it too.
  return names.includes('STRUCT') ? 'JSON' : undefined;
}

/** Explains an error of `storedSql`, if a HUGEINT of these columns was too long for Parquet's decimals. */
export function tooManyDigits(error: unknown, columns: readonly TypedColumn[]): string | undefined {
  const [, value, index] = /Could not cast value (-?\d{39}) to DECIMAL\(38,0\)(?:.* source column c(\d+))?/.exec(String(error)) ?? [];
  const candidates = index === undefined ? columns : columns.slice(Number(index), Number(index) + 1);
  const huge = candidates.filter(({ type }) => scalarNamesIn(type).includes('HUGEINT'));
  if (value === undefined || huge.length === 0) return undefined;
  const named = huge.map(({ name, type }) => `${quotedName(name)} of type ${typeSql(type)}`).join(' or ');
  return `the column ${named} has the value ${value}, but a stored HUGEINT has at most ${DECIMAL_WIDTH_MAX} digits; use the type BIGNUM`;
}
