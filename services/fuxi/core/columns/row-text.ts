/**
 * A row as text that depends on its values, and not on the width of their types. So `1.5` is the same in `DECIMAL(2,1)`, `DECIMAL(3,2)` and `DOUBLE`,
 * but the number 5 differs from the text `5`. Hashes of this text are stored, so it must not change.
 */

import { type ColumnType, leavesOf, mapLeaves, parseType, scalar, typeSql } from '../../../base/column-type.ts';
import { quoted, quotedName } from '../../../base/sql-quote.ts';
import type { TableColumn } from '../../../datasets/contract.ts';

const NUMBER = scalar('NUMBER');

/** Equal values of the types of one family have one text. A date is no timestamp, because no column of results could hold both. */
function familyOf(leaf: ColumnType): ColumnType {
  const name = typeSql(leaf);
  if (/^(U?(TINYINT|SMALLINT|INTEGER|BIGINT|HUGEINT)|DECIMAL\(.*\)|DOUBLE)$/.test(name)) return NUMBER;
  if (/^TIMESTAMP_(S|MS|NS)$/.test(name)) return scalar('TIMESTAMP');
  return leaf.kind === 'enum' ? scalar('VARCHAR') : leaf;
}

/** A decimal has as many digits as its scale, and no zero before the point if it has no room for one. */
function withoutPadding(text: string): string {
  const withLeadingZero = String.raw`regexp_replace(${text}, '(^|\D)\.', '\10.', 'g')`;
  return String.raw`regexp_replace(${withLeadingZero}, '(\.\d*[1-9])0+\b|\.0+\b', '\1', 'g')`;
}

/** Null for a null of any type. */
function valueText(value: string, type: ColumnType): string {
  // The shortest text of a FLOAT names another DOUBLE.
  if (typeSql(type) === 'FLOAT') return valueText(`cast(${value} as double)`, scalar('DOUBLE'));
  const family = mapLeaves(type, familyOf);
  const text = `cast(${value} as varchar)`;
  const plain = leavesOf(family).every((leaf) => leaf === NUMBER) ? withoutPadding(text) : text;
  return `${quoted(`${typeSql(family)} `)} || ${plain}`;
}

/** @param row a struct with these columns */
export function rowTextSql(row: string, columns: readonly Pick<TableColumn, 'name' | 'type'>[]): string {
  const fields = columns.map(({ name, type }) => `${quotedName(name)} := ${valueText(`${row}.${quotedName(name)}`, parseType(type))}`);
  return `cast(struct_pack(${fields.join(', ')}) as varchar)`;
}
