import type { Change } from './change.ts';
import { readColumn, readKey, seesTableConstraint } from './read-columns.ts';
import { readCascade, readSeveral } from './read-definition.ts';
import { catalogueName, renamedTableName, schemaName, spellingOf, splitTableName, tableName } from './table-name.ts';
import type { TokenReader } from './token-reader.ts';

/** Parses `alter table` and `alter view`, after the first keyword. */
export function readAlter(reader: TokenReader): Change {
  const isView = reader.accept('view');
  if (!isView) reader.expect('table');
  const table = tableName(reader);
  const spelling = spellingOf(reader);
  if (reader.accept('set', 'schema'))
    return { kind: 'rename table', table, to: catalogueName(`${schemaName(reader)}.${splitTableName(table).table}`), ...spelling };
  if (reader.accept('rename', 'to')) return { kind: 'rename table', table, to: renamedTableName(reader, table), ...spellingOf(reader) };
  return isView ? reader.fail('rename to') : readSeveral(reader, () => readAction(reader, table));
}

function readAction(reader: TokenReader, table: string): Change {
  const verb = ['add', 'alter', 'drop', 'rename'].find((word) => reader.accept(word)) ?? reader.fail('add, alter, drop or rename');
  if (verb === 'add' && seesTableConstraint(reader)) return { kind: 'add key', table, columns: readKey(reader).names };
  reader.accept('column');
  if (verb === 'add') return { kind: 'add column', table, ifNotExists: reader.accept('if', 'not', 'exists'), column: readColumn(reader) };
  const ifExists = verb === 'drop' && reader.accept('if', 'exists');
  const column = reader.columnName();
  if (verb === 'drop') return { kind: 'drop column', table, ifExists, column, ...readCascade(reader) };
  if (verb === 'alter') return readColumnChange(reader, { table, column });
  reader.expect('to');
  return { kind: 'rename column', table, column, to: reader.columnName() };
}

function readColumnChange(reader: TokenReader, target: { table: string; column: string }): Change {
  if (reader.accept('set', 'default')) return { kind: 'set default', ...target, value: reader.part('a value', ',') };
  if (reader.accept('drop', 'default')) return { kind: 'set default', ...target };
  if (reader.accept('drop', 'not', 'null')) return { kind: 'drop not null', ...target };
  if (!reader.accept('type') && !reader.accept('set', 'data', 'type')) reader.fail('type, set default, drop default or drop not null');
  const type = reader.part('a type', ',', 'using');
  return { kind: 'alter type', ...target, type, ...(reader.accept('using') && { using: reader.part('a value', ',') }) };
}
