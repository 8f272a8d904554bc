/**
 * Parses `create`, `drop`, `alter` and `comment`, after their first keyword. Types and queries are not parsed here: `reader.part(what, ...ends)`
 * takes their text up to one of `ends`. `reader.sees` only peeks at the next token.
 */
import type { Change, ColumnDefinition } from './change.ts';
import { readDropFunction, readFunction } from './read-function.ts';
import { columnOfTable, schemaName, tableName } from './table-name.ts';
import { is, type TokenReader } from './token-reader.ts';

export const NO_INDEXES = 'there are no indexes: queries leave out files by the values that these have';

const UNSUPPORTED_OBJECTS: Readonly<Record<string, string>> = {
  index: NO_INDEXES,
  unique: 'tables have no keys: rows are not compared with each other',
  temp: 'there are no temporary tables: use with, or drop the table afterwards',
  temporary: 'there are no temporary tables: use with, or drop the table afterwards',
};

const UNSUPPORTED_CONSTRAINTS: Readonly<Record<string, string>> = {
  default: 'columns have no defaults: name the value in each insert',
  primary: 'tables have no keys: rows are not compared with each other',
  unique: 'tables have no keys: rows are not compared with each other',
  foreign: 'tables have no keys: rows are not compared with each other',
  references: 'tables have no keys: rows are not compared with each other',
  constraint: 'columns have no constraints but not null',
  check: 'columns have no constraints but not null',
  generated: 'columns are not computed: use a view',
  collate: 'columns have no collation: name it in the query',
};

export function readCreate(reader: TokenReader): Change {
  const replaces = reader.accept('or', 'replace');
  if (reader.accept('function')) return { kind: 'create function', replaces, ...readFunction(reader) };
  if (!replaces && reader.accept('index')) return readIndex(reader);
  if (!replaces && reader.accept('schema'))
    return { kind: 'create schema', ifNotExists: reader.accept('if', 'not', 'exists'), name: schemaName(reader) };
  refuseWord(reader, UNSUPPORTED_OBJECTS);
  const isView = reader.accept('view');
  if (!isView) reader.expect('table');
  if (replaces && !isView) reader.refuse('only views can be replaced: use insert overwrite, or drop the table first');
  const ifNotExists = reader.accept('if', 'not', 'exists');
  const table = tableName(reader);
  if (isView) {
    reader.expect('as');
    return { kind: 'create view', table, ifNotExists, replaces, query: reader.part('a query') };
  }
  const columns = reader.sees('(') ? reader.list(() => readColumn(reader)) : undefined;
  const partitionedBy = reader.accept('partitioned', 'by') ? reader.list(() => readPartitionColumn(reader, columns)) : [];
  if (columns) return { kind: 'create table', table, ifNotExists, columns, partitionedBy };
  if (!reader.accept('as')) reader.fail(partitionedBy.length > 0 ? 'as and a query' : 'a list of columns, or as and a query');
  return { kind: 'create table as', table, ifNotExists, partitionedBy, query: reader.part('a query') };
}

/** Accepts `create index`, because pandas runs it for each table that it writes. */
function readIndex(reader: TokenReader): Change {
  while (!reader.accept('on')) reader.take();
  const table = tableName(reader);
  reader.part('a list of columns');
  return { kind: 'create index', table };
}

function readColumn(reader: TokenReader): ColumnDefinition {
  refuseWord(reader, UNSUPPORTED_CONSTRAINTS);
  const name = reader.columnName();
  const type = reader.part('a type', ',', 'not', 'null', ...Object.keys(UNSUPPORTED_CONSTRAINTS));
  const isRequired = reader.accept('not', 'null');
  if (!isRequired) reader.accept('null');
  refuseWord(reader, UNSUPPORTED_CONSTRAINTS);
  return { name, type, isRequired };
}

/** As in Hive, a partition column can also be defined here, with a type. It is then appended to the columns. */
function readPartitionColumn(reader: TokenReader, columns: ColumnDefinition[] | undefined): string {
  const name = reader.columnName();
  if (reader.sees('(')) reader.refuse('tables are partitioned by columns, and not by expressions');
  if (columns && !reader.sees(',', ')')) columns.push({ name, type: reader.part('a type', ','), isRequired: false });
  return name;
}

export function readDrop(reader: TokenReader): Change {
  if (reader.accept('function')) return readDropFunction(reader);
  if (reader.accept('schema')) {
    const change: Change = { kind: 'drop schema', ifExists: reader.accept('if', 'exists'), name: schemaName(reader) };
    if (reader.sees('cascade')) reader.refuse('only an empty schema can be dropped: drop its tables first');
    return change;
  }
  refuseWord(reader, UNSUPPORTED_OBJECTS);
  const isView = reader.accept('view');
  if (!isView) reader.expect('table');
  const ifExists = reader.accept('if', 'exists');
  return { kind: isView ? 'drop view' : 'drop table', table: tableName(reader), ifExists };
}

export function readAlter(reader: TokenReader): Change {
  reader.expect('table');
  const table = tableName(reader);
  if (reader.accept('rename')) {
    if (reader.accept('to')) return { kind: 'rename table', table, to: newName(reader, table) };
    reader.accept('column');
    const column = reader.columnName();
    reader.expect('to');
    return { kind: 'rename column', table, column, to: reader.columnName() };
  }
  if (reader.accept('add')) {
    reader.accept('column');
    const ifNotExists = reader.accept('if', 'not', 'exists');
    return { kind: 'add column', table, ifNotExists, column: readColumn(reader) };
  }
  if (!reader.accept('drop')) reader.fail('add, drop or rename');
  reader.accept('column');
  const ifExists = reader.accept('if', 'exists');
  return { kind: 'drop column', table, ifExists, column: reader.columnName() };
}

/** A new name without a schema keeps the table in its current schema. */
function newName(reader: TokenReader, table: string): string {
  const schema = is(reader.rest[1], '.') ? '' : table.slice(0, table.indexOf('.') + 1);
  return schema + tableName(reader);
}

/** `comment on table t is 'text'`, and the same for a view or a column `t.a`. */
export function readComment(reader: TokenReader): Change {
  reader.expect('on');
  const isColumn = reader.accept('column');
  if (!isColumn && !reader.accept('view')) reader.expect('table');
  const about = isColumn ? columnOfTable(reader) : { table: tableName(reader) };
  reader.expect('is');
  if (reader.next?.kind !== 'string' && !reader.sees('null')) reader.fail('a text or null');
  const { kind, value } = reader.take();
  return { kind: 'comment', ...about, text: kind === 'string' ? value : null };
}

function refuseWord(reader: TokenReader, reasons: Readonly<Record<string, string>>): void {
  const word = Object.keys(reasons).find((each) => reader.sees(each));
  if (word) reader.refuse(reasons[word]!);
}
