/** Parses DML statements. `reader.sees` peeks, `accept` consumes if it matches, and `part` consumes up to one of the given words. */
import type { Change, PartitionChoice, RowChoice, SqlSpan } from './change.ts';
import { readSeveral } from './read-definition.ts';
import { closingParenthesis } from './rename-tables.ts';
import type { Token } from './sql-tokens.ts';
import { tableName } from './table-name.ts';
import { is, TokenReader } from './token-reader.ts';

/** After `(`, these tokens start a query rather than a column list. */
const QUERY_STARTS = ['select', 'from', 'with', 'values', '('];
const QUERY_CLAUSES = ['group', 'having', 'window', 'qualify', 'order', 'limit', 'offset', 'fetch', 'union', 'intersect', 'except'];

/** Parses the rest of `insert into t [partition (…)] [(columns)] query`, or the same with `overwrite`. The other DML statements follow. */
export function readInsert(reader: TokenReader): Change {
  if (
    reader.sees('or') ||
    reader.rest.some(
      (token, i, all) => is(token, 'conflict') && is(all[i - 1], 'on') && ['(', 'do', 'on'].some((each) => is(all[i + 1], each)),
    )
  )
    reader.refuse('tables have no keys by which a row could be replaced or ignored: use merge');
  const overwrites = reader.accept('overwrite');
  if (!overwrites) reader.expect('into');
  reader.accept('table');
  const table = tableName(reader);
  const partition = reader.accept('partition') ? reader.list(() => readPartition(reader)) : undefined;
  const hasColumns = reader.sees('(') && !QUERY_STARTS.some((word) => is(reader.rest[1], word));
  const columns = hasColumns ? reader.list(() => reader.columnName()) : undefined;
  const isByName = reader.accept('by', 'name');
  const { rest } = reader;
  const isDefaultRow = !columns && !isByName && !partition && reader.accept('default', 'values');
  const query = isDefaultRow ? { start: rest[0]!.start, end: rest[0]!.end } : reader.part('a query', 'returning');
  const rows = isDefaultRow ? [[query]] : rowsIn(rest.filter(({ end }) => end <= query.end));
  return {
    kind: 'insert',
    table,
    overwrites,
    ...(partition && { partition }),
    ...(columns && { columns }),
    isByName,
    query,
    ...(rows && { rows }),
    ...(isDefaultRow && { isDefaultRow }),
    ...readReturning(reader),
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
  return { kind: 'update', ...target, set: readAssignments(reader, 'from', 'where', 'returning'), ...readRowChoice(reader, 'from') };
}

export function readAssignments(reader: TokenReader, ...ends: string[]): { column: string; value: SqlSpan }[] {
  reader.expect('set');
  const set: { column: string; value: SqlSpan }[] = [];
  do {
    const column = reader.columnName();
    reader.expect('=');
    set.push({ column, value: reader.part('a value', ',', ...ends) });
  } while (reader.accept(','));
  return set;
}

export function readDelete(reader: TokenReader): Change {
  reader.expect('from');
  const target = readTarget(reader, 'where', 'using', 'returning');
  return { kind: 'delete', ...target, ...readRowChoice(reader, 'using') };
}

export function readTruncate(reader: TokenReader): Change {
  reader.accept('table');
  return readSeveral(reader, () => ({ kind: 'truncate', table: tableName(reader) }));
}

/** @param ends keywords that may follow the table and are not an alias */
export function readTarget(reader: TokenReader, ...ends: string[]): { table: string; alias?: string } {
  const table = tableName(reader);
  const hasAlias = reader.accept('as') || (reader.next && !reader.sees(...ends));
  return hasAlias ? { table, alias: reader.name() } : { table };
}

function readRowChoice(reader: TokenReader, keyword: 'from' | 'using'): Omit<RowChoice, 'table'> {
  // The tables are embedded without parentheses, so they must end before any other clause of a query.
  const from = reader.accept(keyword) ? reader.part('a table', 'where', 'returning', ...QUERY_CLAUSES) : undefined;
  const where = reader.accept('where') ? reader.part('a condition', 'returning') : undefined;
  return { ...(from && { from }), ...(where && { where }), ...readReturning(reader) };
}

const readReturning = (reader: TokenReader): { returning?: SqlSpan } =>
  reader.accept('returning') ? { returning: reader.part('a value', 'from', ...QUERY_CLAUSES) } : {};
