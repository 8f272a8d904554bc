/**
 * How DuckDB's types are stored in Parquet. DuckDB's own writer turns 128-bit integers into doubles, cuts intervals to positive milliseconds, and
 * drops the offset of a time. So each such type is stored as another one, and whoever knows the column's type restores it with a plain cast.
 *
 * Writing keeps each value, or fails.
 */
import { type ColumnType, DECIMAL_WIDTH_MAX, leavesOf, mapLeaves, scalar, TEXT, type TypedColumn, typeSql } from './column-type.ts';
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
};

const STORED_AS: Readonly<Record<StorageForm, typeof IN_ALL_FORMS>> = {
  task: IN_ALL_FORMS,
  // Iceberg's readers take unsigned integers only up to 16 bits.
  table: { ...IN_ALL_FORMS, UINTEGER: scalar('BIGINT'), UBIGINT: integerOf(20), TIME_NS: TEXT },
  transit: { ...IN_ALL_FORMS, HUGEINT: TEXT },
};

/** The name of a scalar without its parameters, such as `GEOMETRY` for `GEOMETRY('OGC:CRS84')`. */
export const scalarName = (type: ColumnType): string => (type.kind === 'scalar' ? type.name.replace(/[(<].*/s, '') : '');

export function storedType(type: ColumnType, form: StorageForm): ColumnType {
  return mapLeaves(type, (leaf) => {
    if (leaf.kind === 'enum' || leaf.kind === 'empty') return TEXT;
    if (leaf.kind === 'union') return { kind: 'struct', fields: unionFields(leaf.members, form) };
    return STORED_AS[form][scalarName(leaf)] ?? leaf;
  });
}

export const isStoredAsItIs = (type: ColumnType, form: StorageForm): boolean => typeSql(storedType(type, form)) === typeSql(type);

/** DuckDB casts a struct to a union if it has the member's index, and then each member in its own type or as text. */
function unionFields(members: readonly TypedColumn[], form: StorageForm): TypedColumn[] {
  let tag = 'tag';
  while (members.some(({ name }) => name.toLowerCase() === tag)) tag += '_';
  const stored = members.map(({ name, type }) => ({ name, type: isStoredAsItIs(type, form) ? type : TEXT }));
  return [{ name: tag, type: scalar('UTINYINT') }, ...stored];
}

/** SQL that converts `value`, a column of this type, to its stored type. */
export function storedSql(value: string, type: ColumnType, form: StorageForm): string {
  if (isStoredAsItIs(type, form)) return value;
  const converted = mapValuesSql(value, type, (leafValue, leaf) => {
    if (leaf.kind === 'union') return unionSql(leafValue, leaf.members, form);
    if (scalarName(leaf) === 'TIME WITH TIME ZONE') return zonedTimeText(leafValue);
    return scalarName(leaf) === 'INTERVAL' ? intervalText(leafValue) : undefined;
  });
  return `cast(${converted} as ${typeSql(storedType(type, form))})`;
}

function unionSql(value: string, members: readonly TypedColumn[], form: StorageForm): string {
  const [tag, ...fields] = unionFields(members, form);
  const values = members.map(({ name, type }, i) => {
    const member = storedSql(`union_extract(${value}, ${quoted(name)})`, type, 'transit');
    return `${quotedName(name)} := cast(${member} as ${typeSql(fields[i]!.type)})`;
  });
  return `if(${value} is null, null, struct_pack(${quotedName(tag!.name)} := enum_code(union_tag(${value})), ${values.join(', ')}))`;
}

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

/** SQL for `value` with some leaves replaced, at any depth. `replace` returns undefined for a leaf that stays. */
export function mapValuesSql(value: string, type: ColumnType, replace: (value: string, leaf: ColumnType) => string | undefined): string {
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
  return stays(type) ? value : visit(`cast(${value} as ${typeSql(withoutSizes(type))})`, type, 0);
}

/** The type with lists in place of arrays, for which DuckDB has no `case`. */
export const withoutSizes = (type: ColumnType): ColumnType => mapLeaves(type, (leaf) => leaf);

/** If no file can hold a column of this type: the type to cast it to. */
export function storableSubstitute(type: ColumnType): string | undefined {
  if (scalarName(type) === 'VARIANT') return undefined;
  const members = leavesOf(type).flatMap((leaf) => (leaf.kind === 'union' ? leaf.members.map((member) => member.type) : []));
  const names = [type, ...members].flatMap(leavesOf).map(scalarName);
  if (names.includes('AGGREGATE_STATE')) return 'BLOB';
  if (names.includes('TYPE')) return 'VARCHAR';
  // Parquet's writer takes a variant only as a whole column.
  if (names.includes('VARIANT')) return 'VARIANT';
  // A struct is a scalar if its fields have no names.
  return names.includes('STRUCT') || members.some(isLostAsText) ? 'JSON' : undefined;
}

/** The text of a union's member does not tell which member an inner union has, nor whether inner JSON is a string. */
function isLostAsText(member: ColumnType): boolean {
  const isAmbiguous = leavesOf(member).some((leaf) => leaf.kind === 'union' || scalarName(leaf) === 'JSON');
  return isAmbiguous && !isStoredAsItIs(member, 'table');
}

/** Explains an error of `storedSql`, if a HUGEINT of these columns was too long for Parquet's decimals. */
export function tooManyDigits(error: unknown, columns: readonly TypedColumn[]): string | undefined {
  const [, value, index] = /Could not cast value (-?\d{39}) to DECIMAL\(38,0\)(?:.* source column c(\d+))?/.exec(String(error)) ?? [];
  const candidates = index === undefined ? columns : columns.slice(Number(index), Number(index) + 1);
  const huge = candidates.filter(({ type }) => leavesOf(type).some((leaf) => scalarName(leaf) === 'HUGEINT'));
  if (value === undefined || huge.length === 0) return undefined;
  const named = huge.map(({ name, type }) => `${quotedName(name)} of type ${typeSql(type)}`).join(' or ');
  return `the column ${named} has the value ${value}, but a stored HUGEINT has at most ${DECIMAL_WIDTH_MAX} digits; use the type BIGNUM`;
}
