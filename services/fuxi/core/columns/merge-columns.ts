/**
 * Merges the columns of the parts of one table. A function's instances and batches each infer their own types, so one part may have integers where
 * another has fractions, nulls or no such column. A type is widened only if every value survives the cast.
 */

import {
  type ColumnType,
  DECIMAL_WIDTH_MAX,
  leavesOf,
  type StructField,
  scalar,
  TEXT,
  type TypedColumn,
  typeSql,
} from '../../../base/column-type.ts';
import { quotedName } from '../../../base/sql-quote.ts';
import { storedType } from '../../../base/stored-type.ts';
import { FuxiError } from '../../contract.ts';

/**
 * A column as one file of a task's table declares it. `also` is its alternative type: the number or date type that its values have when parsed. It
 * is set for columns inferred from text, whether they were converted or stayed text.
 */
export interface DeclaredColumn extends TypedColumn {
  also?: string;
}

/** The key of the Parquet metadata that lists the file's `DeclaredColumn`s, as JSON. */
export const COLUMNS_KEY = 'feitian.columns';
/** The key under which a Python function's file describes its original types (functions/original-types.ts). */
export const ORIGINALS_KEY = 'feitian.originals';

export interface PartColumn extends DeclaredColumn {
  hasOnlyNulls: boolean;
  /** Whether each leaf of the type has a value, in the order of `leavesOf`. @default all have one */
  filledLeaves?: boolean[];
  /** The largest absolute value of the column's integers, decimals and timestamps. */
  magnitude: number;
}

export interface MergedColumn extends DeclaredColumn {
  isWidened: boolean;
  hasOnlyNulls?: true;
}

/** Columns are ordered by their first appearance. Errors: InvalidJob. */
export function mergeColumns(parts: Iterable<readonly PartColumn[]>): MergedColumn[] {
  const byName = new Map<string, PartColumn[]>();
  for (const part of parts)
    for (const column of part) {
      const key = column.name.toLowerCase();
      if (!byName.has(key)) byName.set(key, []);
      byName.get(key)!.push(column);
    }
  return [...byName.values()].map(mergeColumn);
}

function mergeColumn(variants: readonly PartColumn[]): MergedColumn {
  const { name } = variants[0]!;
  const renamed = variants.find((each) => each.name !== name);
  if (renamed)
    throw new FuxiError('InvalidJob', `the columns ${quotedName(name)} and ${quotedName(renamed.name)} differ only in case; rename one`);
  const hasEmpty = leavesOf(variants[0]!.type).some(({ kind }) => kind === 'empty');
  const isWidened = hasEmpty || new Set(variants.map(({ type }) => `${typeSql(type)} ${leavesOf(type).map(({ kind }) => kind)}`)).size > 1;
  const filled = variants.filter((each) => !each.hasOnlyNulls);
  if (filled.length === 0)
    return { name, type: variants.find(({ type }) => type.kind !== 'null')?.type ?? { kind: 'null' }, isWidened, hasOnlyNulls: true };
  // Nanoseconds are never widened, so their magnitude does not matter.
  const magnitude = filled.reduce((max, each) => (typeSql(each.type) === 'TIMESTAMP_NS' ? max : Math.max(max, each.magnitude)), 0);
  const isFromText = filled.every((each) => each.also !== undefined || typeSql(each.type) === 'VARCHAR');
  let type: ColumnType = { kind: 'null' };
  for (const each of filled) {
    const wider: ColumnType | undefined = widen(type, shownType(each), magnitude) ?? (isFromText ? TEXT : undefined);
    if (!wider)
      throw new FuxiError(
        'InvalidJob',
        `the column ${quotedName(name)} is ${typeSql(type)} in some rows and ${typeSql(each.type)} in others, and no type holds both without loss; convert its values to one type`,
      );
    type = wider;
  }
  // Where no part has a value, the declared types count after all.
  for (const each of variants) type = withDeclaredLeaves(type, each.type);
  const also = filled.every((each) => each.also) ? filled.map((each) => each.also!).reduce(widenAlternative) : '';
  return { name, type, isWidened, ...(also ? { also } : {}) };
}

/** The type without that of leaves that have no value, such as the items of empty lists. It is often a library's default, such as DOUBLE. */
function shownType({ type, filledLeaves }: PartColumn): ColumnType {
  let leaf = 0;
  const show = (each: ColumnType): ColumnType => {
    if (each.kind === 'list') return { ...each, item: show(each.item) };
    if (each.kind === 'map') return { ...each, key: show(each.key), value: show(each.value) };
    if (each.kind === 'struct') return { ...each, fields: each.fields.map((field) => ({ ...field, type: show(field.type) })) };
    return filledLeaves?.[leaf++] === false && each.kind !== 'empty' ? { kind: 'null' } : each;
  };
  return show(type);
}

function withDeclaredLeaves(type: ColumnType, declared: ColumnType | undefined): ColumnType {
  if (type.kind === 'null') return declared ?? type;
  if (type.kind === 'list' && declared?.kind === 'list') return { ...type, item: withDeclaredLeaves(type.item, declared.item) };
  if (type.kind === 'map' && declared?.kind === 'map')
    return { ...type, key: withDeclaredLeaves(type.key, declared.key), value: withDeclaredLeaves(type.value, declared.value) };
  if (type.kind !== 'struct' || declared?.kind !== 'struct') return type;
  const declaredTypes = new Map(declared.fields.map((field) => [field.name, field.type]));
  return {
    ...type,
    fields: type.fields.map((field) => ({ ...field, type: withDeclaredLeaves(field.type, declaredTypes.get(field.name)) })),
  };
}

const isNumber = (type: string): boolean => /^(BIGINT|HUGEINT|DOUBLE|DECIMAL)/.test(type);
const widenAlternative = (a: string, b: string): string => (a === b ? a : isNumber(a) && isNumber(b) ? 'DOUBLE' : '');

/** The type that holds the values of both, unless they have too many digits for it. */
export const widenType = (a: ColumnType, b: ColumnType): ColumnType | undefined => widen(a, b, 0);

function widen(a: ColumnType, b: ColumnType, magnitude: number): ColumnType | undefined {
  if (a.kind === 'null') return b;
  if (b.kind === 'null') return a;
  if (a.kind === 'empty' || b.kind === 'empty') {
    const other = a.kind === 'empty' ? b : a;
    if (other.kind === 'struct') return widenStruct(other.fields, [], magnitude);
    return ['empty', 'map'].includes(other.kind) ? other : undefined;
  }
  if (a.kind === 'list' && b.kind === 'list') {
    const item = widenInner(a.item, b.item, magnitude);
    return item && (a.size === b.size ? { ...a, item } : { kind: 'list', item });
  }
  if (a.kind === 'map' && b.kind === 'map') {
    const [key, value] = [widen(a.key, b.key, magnitude), widenInner(a.value, b.value, magnitude)];
    return key && value && { kind: 'map', key, value };
  }
  if (a.kind === 'struct' && b.kind === 'struct') return widenStruct(a.fields, b.fields, magnitude);
  if (typeSql(a) === typeSql(b) || standsFor(a, b)) return a;
  if (standsFor(b, a)) return b;
  const names = [a, b].map((type) => typeSql(storedAsNumber(type))).sort();
  if (names.every((name) => ['VARCHAR', 'JSON', 'UUID'].includes(name))) return TEXT;
  if (names.every((name) => name === 'TIMESTAMP')) return scalar('TIMESTAMP');
  // Nanoseconds reach 292 years from 1970, and safe integers of microseconds 285.
  if (names.join() === 'TIMESTAMP,TIMESTAMP_NS') return magnitude <= Number.MAX_SAFE_INTEGER ? scalar('TIMESTAMP_NS') : undefined;
  if (names.join() === 'TIME,TIME_NS') return scalar('TIME_NS');
  return widenNumber(a, b, magnitude);
}

/** A UHUGEINT is stored as text, but is no text to merge with. */
const storedAsNumber = (type: ColumnType): ColumnType => (typeSql(type) === 'UHUGEINT' ? type : storedType(type, 'task'));

const standsFor = (text: ColumnType, type: ColumnType): boolean => text.kind === 'scalar' && text.standsFor === typeSql(type);

function widenInner(a: ColumnType, b: ColumnType, magnitude: number): ColumnType | undefined {
  const wider = widen(a, b, magnitude);
  const hasIntegers = [a, b].some((each) => each.kind === 'scalar' && (each.hasIntegers || each.name in DIGITS));
  return hasIntegers && wider?.kind === 'scalar' && wider.name === 'DOUBLE' ? { ...wider, hasIntegers } : wider;
}

function widenStruct(a: readonly StructField[], b: readonly StructField[], magnitude: number): ColumnType | undefined {
  const fields = new Map(a.map((field): [string, StructField] => [field.name.toLowerCase(), { ...field, isMissing: true }]));
  const earlier = new Map(a.map((field) => [field.name.toLowerCase(), field]));
  for (const field of b) {
    const known = earlier.get(field.name.toLowerCase()) ?? { ...field, isMissing: true };
    const wider = known.name === field.name && widenInner(known.type, field.type, magnitude);
    if (!wider) return undefined;
    fields.set(field.name.toLowerCase(), { ...known, ...field, type: wider });
  }
  return { kind: 'struct', fields: [...fields.values()] };
}

/** Decimal digits by integer type. */
const DIGITS: Readonly<Record<string, number>> = {
  TINYINT: 3,
  UTINYINT: 3,
  SMALLINT: 5,
  USMALLINT: 5,
  INTEGER: 10,
  UINTEGER: 10,
  BIGINT: 19,
  UBIGINT: 20,
  HUGEINT: DECIMAL_WIDTH_MAX,
  UHUGEINT: DECIMAL_WIDTH_MAX,
};
/** A decimal with at most this many digits can be recovered from the nearest double. */
const DOUBLE_DIGITS = 15;

function widenNumber(a: ColumnType, b: ColumnType, magnitude: number): ColumnType | undefined {
  const exact = [a, b].flatMap((type) => {
    if (type.kind === 'decimal') return [{ digits: type.width - type.scale, scale: type.scale }];
    return type.kind === 'scalar' && type.name in DIGITS ? [{ digits: DIGITS[type.name]!, scale: 0 }] : [];
  });
  const floats = [a, b].filter((type) => /^(FLOAT|DOUBLE)$/.test(typeSql(type)));
  if (exact.length + floats.length < 2) return undefined;
  const digits = Math.max(0, ...exact.map((each) => each.digits));
  const scale = Math.max(0, ...exact.map((each) => each.scale));
  const largest = Math.min(magnitude, 10 ** digits);
  if (floats.length > 0) {
    const isExact = scale === 0 ? largest <= Number.MAX_SAFE_INTEGER : largest < 10 ** (DOUBLE_DIGITS - scale);
    return isExact ? scalar('DOUBLE') : undefined;
  }
  if (a.kind !== 'decimal' && b.kind !== 'decimal') return scalar(digits <= DIGITS.BIGINT! ? 'BIGINT' : 'HUGEINT');
  if (digits + scale <= DECIMAL_WIDTH_MAX) return { kind: 'decimal', width: digits + scale, scale };
  return largest < 10 ** (DECIMAL_WIDTH_MAX - scale) ? { kind: 'decimal', width: DECIMAL_WIDTH_MAX, scale } : undefined;
}
