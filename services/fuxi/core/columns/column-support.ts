/** Decides which column types a task's table can hold, and which a program can read. */

import { type ColumnType, leavesOf, parseType } from '../../../base/column-type.ts';
import { quotedName } from '../../../base/sql-quote.ts';
import { scalarName, storableSubstitute } from '../../../base/stored-type.ts';
import type { TableColumn } from '../../../datasets/contract.ts';
import type { Program } from '../../contract.ts';

/** If functions lack a type that a table can hold: the type to cast it to. */
function substituteForFunctions(type: ColumnType): string | undefined {
  const leaves = leavesOf(type);
  if (leaves.some((leaf) => leaf.kind === 'union' || scalarName(leaf) === 'VARIANT')) return 'JSON';
  return leaves.some((leaf) => scalarName(leaf) === 'GEOMETRY') ? 'VARCHAR' : undefined;
}

/** @param program the program that reads the columns, or `table` for a task that writes them. @returns why a column is refused */
export function refusedColumn(columns: readonly Pick<TableColumn, 'name' | 'type'>[], program: Program | 'table'): string | undefined {
  if (program !== 'table' && program.kind !== 'function') return undefined;
  const limit = program === 'table' ? "a task's table can't hold" : "a function can't read";
  for (const { name, type } of columns) {
    const parsed = parseType(type);
    const to = (program === 'table' ? undefined : substituteForFunctions(parsed)) ?? storableSubstitute(parsed);
    if (to) return `the column ${quotedName(name)} has the type ${type}, which ${limit}; cast it in SQL, as in ${quotedName(name)}::${to}`;
  }
  return undefined;
}
