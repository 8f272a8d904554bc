/** Parses the columns and constraints of `create table` and `alter table`. */
import type { ColumnDefinition } from './change.ts';
import { findColumn } from './table-columns.ts';
import { tableName } from './table-name.ts';
import type { TokenReader } from './token-reader.ts';

const UNSUPPORTED: Readonly<Record<string, string>> = {
  check: 'check constraints are not supported',
  generated: 'columns are not computed: use a view',
  collate: 'columns have no collation: name it in the query',
};
const COLUMN_ENDS = [',', 'not', 'default', 'constraint', 'primary', 'unique', 'references', ...Object.keys(UNSUPPORTED)];

export const seesTableConstraint = (reader: TokenReader): boolean => reader.sees('constraint', 'primary', 'unique', 'foreign', 'check');

export function readColumns(reader: TokenReader): ColumnDefinition[] {
  const columns: ColumnDefinition[] = [];
  const keys: Key[] = [];
  reader.list(() => (seesTableConstraint(reader) ? keys.push(readKey(reader)) : columns.push(readColumn(reader))));
  for (const { names, isPrimary } of keys)
    for (const name of names) {
      const column = findColumn(columns, name) ?? reader.refuse(`a key names the column ${name}, which the table lacks`);
      column.isKey = true;
      column.isRequired ||= isPrimary;
    }
  return columns;
}

export function readColumn(reader: TokenReader): ColumnDefinition {
  const column: ColumnDefinition = { name: reader.columnName(), type: reader.part('a type', 'null', ...COLUMN_ENDS), isRequired: false };
  for (;;) {
    startConstraint(reader);
    if (reader.accept('not', 'null')) column.isRequired = true;
    else if (reader.accept('default')) column.default = reader.part('a value', ...COLUMN_ENDS);
    else if (reader.accept('primary', 'key')) column.isKey = column.isRequired = true;
    else if (reader.accept('unique') || acceptReference(reader)) column.isKey = true;
    else if (!reader.accept('null')) return column;
  }
}

interface Key {
  names: string[];
  isPrimary: boolean;
}

export function readKey(reader: TokenReader): Key {
  startConstraint(reader);
  const isPrimary = reader.accept('primary', 'key');
  if (!isPrimary && !reader.accept('unique') && !reader.accept('foreign', 'key')) reader.fail('primary key, unique or foreign key');
  const names = reader.list(() => reader.columnName());
  acceptReference(reader);
  return { names, isPrimary };
}

function startConstraint(reader: TokenReader): void {
  if (reader.accept('constraint')) reader.name();
  for (const [word, reason] of Object.entries(UNSUPPORTED)) if (reader.sees(word)) reader.refuse(reason);
}

function acceptReference(reader: TokenReader): boolean {
  if (!reader.accept('references')) return false;
  tableName(reader);
  if (reader.sees('(')) reader.list(() => reader.columnName());
  if (reader.sees('on')) reader.refuse('foreign keys are not enforced, so they have no actions');
  return true;
}
