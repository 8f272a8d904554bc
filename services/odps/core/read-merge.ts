import type { Change, RowAction } from './change.ts';
import { readAssignments, readTarget } from './read-row-change.ts';
import { closingParenthesis } from './rename-tables.ts';
import type { Token } from './sql-tokens.ts';
import { is, type TokenReader } from './token-reader.ts';

const VOLATILE_FUNCTION = /^(random|gen_random_uuid|uuid(v[47])?)$/;

/** Parses `merge into t using source on condition when …`, after the first keyword. */
export function readMerge(reader: TokenReader): Change {
  reader.expect('into');
  const target = readTarget(reader, 'using');
  reader.expect('using');
  const { rest } = reader;
  const source = reader.part('a table', 'on', 'join', ',');
  if (reader.sees('join', ',')) reader.refuse('merge takes one source: put a join into a query in brackets');
  const sourceName = nameOfSource(rest.filter(({ end }) => end <= source.end)) ?? reader.fail('an alias');
  reader.expect('on');
  const on = reader.part('a condition', 'when');
  const actions: RowAction[] = [];
  do actions.push(readAction(reader));
  while (reader.next);
  // Each clause evaluates the conditions again, so they must give the same answer each time.
  const conditions = [on, ...actions.slice(0, -1).flatMap(({ condition }) => condition ?? [])];
  const calls = rest.filter(({ value }, at) => VOLATILE_FUNCTION.test(value) && is(rest[at + 1], '('));
  if (actions.length > 1 && calls.some((call) => conditions.some(({ start, end }) => start <= call.start && call.end <= end)))
    reader.refuse("the conditions of a merge can't be random: compute that value in the source");
  return { kind: 'merge', ...target, source, sourceName, on, actions };
}

/** The last name outside brackets, which is the alias if there is one. */
function nameOfSource(tokens: readonly Token[]): string | undefined {
  let name: string | undefined;
  for (let at = 0; at < tokens.length; at++) {
    if (is(tokens[at], '(')) at = Math.max(at, closingParenthesis(tokens, at));
    else name = tokens[at]!.value;
  }
  return name;
}

function readAction(reader: TokenReader): RowAction {
  reader.expect('when');
  const isMatched = !reader.accept('not');
  reader.expect('matched');
  const when = { isMatched, ...(reader.accept('and') && { condition: reader.part('a condition', 'then') }) };
  reader.expect('then');
  if (reader.accept('do', 'nothing')) return { ...when, kind: 'nothing', columns: [], values: [] };
  if (isMatched && reader.accept('delete')) return { ...when, kind: 'delete', columns: [], values: [] };
  reader.expect(isMatched ? 'update' : 'insert');
  if (isMatched) {
    const set = readAssignments(reader, 'when');
    return { ...when, kind: 'update', columns: set.map(({ column }) => column), values: set.map(({ value }) => value) };
  }
  if (reader.accept('default', 'values')) return { ...when, kind: 'insert', columns: [], values: [] };
  const columns = reader.sees('(') ? reader.list(() => reader.columnName()) : undefined;
  reader.expect('values');
  return { ...when, kind: 'insert', ...(columns && { columns }), values: reader.list(() => reader.part('a value', ',')) };
}
