/** Parses DML statements. `reader.sees` peeks, `accept` consumes if it matches, and `part` consumes up to one of the given words. */
import type { Change, PartitionChoice, SqlSpan } from './change.ts';
import { closingParenthesis } from './rename-tables.ts';
import type { Token } from './sql-tokens.ts';
import { tableName } from './table-name.ts';
import { is, TokenReader } from './token-reader.ts';

/** After `(`, these tokens start a query rather than a column list. */
const QUERY_STARTS = ['select', 'from', 'with', 'values', '('];

/** Parses the rest of `insert into t [partition (…)] [(columns)] query`, or the same with `overwrite`. The other DML statements follow. */
export function readInsert(reader: TokenReader): Change {
  if (reader.sees('or')) reader.refuse('tables have no keys by which a row could be replaced or ignored');
  const overwrites = reader.accept('overwrite');
  if (!overwrites) reader.expect('into');
  reader.accept('table');
  const table = tableName(reader);
  const partition = reader.accept('partition') ? reader.list(() => readPartition(reader)) : undefined;
  const hasColumns = reader.sees('(') && !QUERY_STARTS.some((word) => is(reader.rest[1], word));
  const columns = hasColumns ? reader.list(() => reader.columnName()) : undefined;
  const isByName = reader.accept('by', 'name');
  if (reader.sees('default')) reader.refuse('columns have no defaults');
  const rows = rowsIn(reader.rest);
  const query = reader.part('a query');
  return {
    kind: 'insert',
    table,
    overwrites,
    ...(partition && { partition }),
    ...(columns && { columns }),
    isByName,
    query,
    ...(rows && { rows }),
  };
}

/** The values of each row. @returns undefined unless these tokens are only `values (…), (…)` */
function rowsIn(tokens: readonly Token[]): SqlSpan[][] | undefined {
  if (is(tokens[0], '(') && closingParenthesis(tokens, 0) === tokens.length - 1) return rowsIn(tokens.slice(1, -1));
  const reader = new TokenReader(tokens, (message) => {
    throw new SyntaxError(message);
  });
  if (!reader.accept('values')) return undefined;
  try {
    const rows: SqlSpan[][] = [];
    // DuckDB allows a trailing comma in each list.
    do {
      const row: SqlSpan[] = [];
      reader.expect('(');
      do row.push(reader.part('a value', ','));
      while (reader.accept(',') && !reader.sees(')'));
      reader.expect(')');
      rows.push(row);
    } while (reader.accept(',') && reader.next);
    return reader.next ? undefined : rows;
  } catch {
    return undefined; // DuckDB will report the syntax error
  }
}

function readPartition(reader: TokenReader): PartitionChoice {
  const column = reader.columnName();
  return reader.accept('=') ? { column, value: reader.part('a value', ',') } : { column };
}

export function readUpdate(reader: TokenReader): Change {
  const target = readTarget(reader, 'set');
  reader.expect('set');
  const set: { column: string; value: SqlSpan }[] = [];
  do {
    const column = reader.columnName();
    reader.expect('=');
    set.push({ column, value: reader.part('a value', ',', 'from', 'where', 'returning') });
  } while (reader.accept(','));
  if (reader.sees('from')) reader.refuse('update takes no other tables: use a query in brackets as the value');
  return { kind: 'update', ...target, set, ...readWhere(reader) };
}

export function readDelete(reader: TokenReader): Change {
  reader.expect('from');
  const target = readTarget(reader, 'where', 'using', 'returning');
  if (reader.sees('using')) reader.refuse('delete takes no other tables: use a query in brackets in the condition');
  return { kind: 'delete', ...target, ...readWhere(reader) };
}

export function readTruncate(reader: TokenReader): Change {
  reader.accept('table');
  return { kind: 'truncate', table: tableName(reader) };
}

/** @param ends keywords that may follow the table and are not an alias */
function readTarget(reader: TokenReader, ...ends: string[]): { table: string; alias?: string } {
  const table = tableName(reader);
  const hasAlias = reader.accept('as') || (reader.next && !reader.sees(...ends));
  return hasAlias ? { table, alias: reader.name() } : { table };
}

function readWhere(reader: TokenReader): { where?: SqlSpan } {
  const where = reader.accept('where') ? reader.part('a condition', 'returning') : undefined;
  if (reader.sees('returning')) reader.refuse('changes return no rows');
  return where ? { where } : {};
}
