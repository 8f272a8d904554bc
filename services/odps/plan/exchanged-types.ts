/** Stages exchange rows as Parquet. */
import { leavesOf, parseType, typeSql } from '../../base/column-type.ts';
import { isStoredAsItIs, scalarName, storableSubstitute, storedSql, storedType } from '../../base/stored-type.ts';
import { CannotSplit } from './cannot-split.ts';
import type { SelectItem } from './rows.ts';

/** @returns the type in which a column is shuffled between stages */
export function exchangedType(type: string): string {
  const parsed = parseType(type);
  if (parsed.kind === 'null') return 'INTEGER';
  if (storableSubstitute(parsed)) throw new CannotSplit(`it would send values of the type ${type} between instances`);
  return isStoredAsItIs(parsed, 'transit') ? type : typeSql(storedType(parsed, 'transit'));
}

export function asExchanged(item: SelectItem): SelectItem {
  const type = exchangedType(item.type);
  const sql = storedSql(item.sql, parseType(item.type), 'transit');
  return sql === item.sql ? castTo(item, type) : { sql, type };
}

export const castTo = ({ sql, type }: SelectItem, other: string): SelectItem =>
  type === other ? { sql, type } : { sql: `cast(${sql} as ${other})`, type: other };

/** Intervals can't be partition keys: one month equals 30 days, but their text differs. A union may have one as text. */
export const canDecidePartition = (type: string): boolean =>
  leavesOf(parseType(type)).every((leaf) => leaf.kind !== 'union' && scalarName(leaf) !== 'INTERVAL');
