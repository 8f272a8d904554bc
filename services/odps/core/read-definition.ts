/**
 * Parses `create`, `drop` and `comment`, after their first keyword. Types and queries are not parsed here: `reader.part(what, ...ends)`
 * takes their text up to one of `ends`. `reader.sees` only peeks at the next token.
 */
import type { Change, ChangeOf, ColumnDefinition } from './change.ts';
import { readColumns } from './read-columns.ts';
import { readDropFunction, readFunction } from './read-function.ts';
import { columnOfTable, schemaName, spellingOf, tableName, temporaryTableName } from './table-name.ts';
import type { TokenReader } from './token-reader.ts';

export const NO_INDEXES = 'there are no indexes: queries leave out files by the values that these have';

export function readCreate(reader: TokenReader): Change {
  const replaces = reader.accept('or', 'replace');
  if (reader.accept('function')) return { kind: 'create function', replaces, ...readFunction(reader) };
  if (!replaces && reader.accept('index')) return readIndex(reader);
  if (!replaces && reader.accept('unique', 'index')) return { ...readIndex(reader), isUnique: true };
  if (!replaces && reader.accept('schema'))
    return { kind: 'create schema', ifNotExists: reader.accept('if', 'not', 'exists'), name: schemaName(reader), ...spellingOf(reader) };
  const isTemporary = reader.accept('temp') || reader.accept('temporary');
  // `unlogged` only permits losing the rows in a crash.
  const isView = !reader.accept('unlogged') && reader.accept('view');
  if (!isView) reader.expect('table');
  if (replaces && !isView && reader.sees('if')) reader.refuse('a table is either replaced, or created if it does not exist');
  const ifNotExists = reader.accept('if', 'not', 'exists');
  const named = {
    table: isTemporary ? temporaryTableName(reader) : tableName(reader, { isNew: true }),
    ...spellingOf(reader),
    ifNotExists,
  };
  if (isView) {
    reader.expect('as');
    return { kind: 'create view', ...named, replaces, query: reader.part('a query') };
  }
  const like = reader.accept('(', 'like') && readLike(reader);
  const columns = !like && reader.sees('(') ? readColumns(reader) : undefined;
  const partitionedBy = reader.accept('partitioned', 'by') ? reader.list(() => readPartitionColumn(reader, columns)) : [];
  reader.accept('on', 'commit', 'preserve', 'rows');
  if (reader.sees('on')) reader.refuse('a temporary table keeps its rows at a commit: drop or truncate it yourself');
  const table = { ...named, partitionedBy, ...(replaces && { replaces }) };
  if (like) return { kind: 'create table', ...table, columns: [], like };
  if (columns) return { kind: 'create table', ...table, columns };
  if (!reader.accept('as')) reader.fail(partitionedBy.length > 0 ? 'as and a query' : 'a list of columns, or as and a query');
  return { kind: 'create table as', ...table, query: reader.part('a query') };
}

function readLike(reader: TokenReader): ChangeOf<'create table'>['like'] {
  const table = tableName(reader);
  const hasAll = reader.accept('including', 'all');
  const hasDefaults = hasAll || reader.accept('including', 'defaults');
  reader.expect(')');
  return { table, hasDefaults, hasComments: hasAll };
}

/** Accepts `create index`, because pandas runs it for each table that it writes. */
function readIndex(reader: TokenReader): ChangeOf<'create index'> {
  while (!reader.accept('on')) reader.take();
  const table = tableName(reader);
  reader.part('a list of columns');
  return { kind: 'create index', table };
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
  if (reader.accept('schema'))
    return { kind: 'drop schema', ifExists: reader.accept('if', 'exists'), name: schemaName(reader), ...readCascade(reader) };
  if (reader.sees('index')) reader.refuse(NO_INDEXES);
  const isView = reader.accept('view');
  if (!isView) reader.expect('table');
  const ifExists = reader.accept('if', 'exists');
  const tables = reader.commaSeparated(() => tableName(reader));
  const cascade = readCascade(reader);
  return asOneChange(tables.map((table) => ({ kind: isView ? 'drop view' : 'drop table', table, ifExists, ...cascade })));
}

export const readCascade = (reader: TokenReader): { cascades?: true } => (reader.accept('cascade') ? { cascades: true } : {});

/** Parses changes that are separated by commas. */
export const readSeveral = (reader: TokenReader, read: () => Change): Change => asOneChange(reader.commaSeparated(read));

const asOneChange = (changes: Change[]): Change => (changes.length === 1 ? changes[0]! : { kind: 'several', changes });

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
