/** Decides which column types a task's table can hold, and which a program can read. */
import { quotedName } from '../../../base/sql-quote.ts';
import type { TableColumn } from '../../../datasets/contract.ts';
import type { Program } from '../../contract.ts';
import { leavesOf, parseType } from './column-type.ts';

/** The unsupported types, each with the type to cast it to. A struct is a leaf only if its fields have no names. */
const CASTS: readonly [unsupported: RegExp, to: string][] = [
  [/^(UNION|VARIANT|STRUCT)\b/, 'JSON'],
  [/^(GEOMETRY|AGGREGATE_STATE|TYPE)\b/, 'VARCHAR'],
];

/** @param program the program that reads the columns, or `table` for a task that writes them. @returns why a column is refused */
export function refusedColumn(columns: readonly Pick<TableColumn, 'name' | 'type'>[], program: Program | 'table'): string | undefined {
  if (program !== 'table' && program.kind !== 'function') return undefined;
  for (const { name, type } of columns)
    for (const leaf of leavesOf(parseType(type))) {
      const to = CASTS.find(([unsupported]) => leaf.kind === 'scalar' && unsupported.test(leaf.name))?.[1];
      const limit = program === 'table' ? "a task's table can't hold" : "a function can't read";
      if (to) return `the column ${quotedName(name)} has the type ${type}, which ${limit}; ${castAdvice(name, to)}`;
    }
  return undefined;
}

export const castAdvice = (column: string, type: string): string => `cast it in SQL, as in ${quotedName(column)}::${type}`;
