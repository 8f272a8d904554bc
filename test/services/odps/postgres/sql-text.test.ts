import { describe, expect, test } from 'vitest';
import { EditedSql } from '../../../../services/odps/core/edited-sql.ts';
import { splitStatements } from '../../../../services/odps/core/split-statements.ts';
import { sqlTokens } from '../../../../services/odps/core/sql-tokens.ts';
import { parseCommand } from '../../../../services/odps/postgres/parse-command.ts';

const statements = (sql: string): string[] =>
  [...splitStatements(sql)].map(({ tokens }) => sql.slice(tokens[0]!.start, tokens.at(-1)!.end));

describe('a text is cut at semicolons, but not at those', () => {
  test.each([
    ['in texts', `select ';', 'it''s;'; select 2`, [`select ';', 'it''s;'`, 'select 2']],
    ['in texts with backslashes', String.raw`select e'\';'; select 2`, [String.raw`select e'\';'`, 'select 2']],
    ['between dollars', 'select $a$;$$;$a$; select $1', ['select $a$;$$;$a$', 'select $1']],
    ['in names', 'select 1 as ";"";"; select 2', ['select 1 as ";"";"', 'select 2']],
    ['in comments', 'select 1 -- ;\n; /* ; /* ; */ ; */ select 2', ['select 1', 'select 2']],
    ['in a text without an end', `select 1; select ';`, ['select 1', `select ';`]],
  ])('%s', (_, sql, expected) => {
    expect(statements(sql)).toEqual(expected);
  });
});

test('an edited text knows where its parts come from', () => {
  const original = 'x; select pg_catalog.a, $1, b';
  const edits = [
    { start: original.indexOf('$1'), end: original.indexOf('$1') + 2, text: 'cast($1 as int)' },
    { start: 10, end: 21, text: '' },
  ];
  const edited = new EditedSql(original, 3, original.length, edits);
  expect(edited.sql).toBe('select a, cast($1 as int), b');
  const found = ['a,', 'cast', 'as int', ', b'].map((part) => original.slice(edited.originalOffset(edited.sql.indexOf(part))));
  expect(found).toEqual(['a, $1, b', '$1, b', '$1, b', ', b']);
});

describe('the server runs by itself', () => {
  const sets = (name: string, value: string | undefined) => ({ kind: 'set', assignments: [[name, value]], isLocal: false, tag: 'SET' });
  test.each([
    ['begin isolation level serializable', { kind: 'begin', modes: [['transaction_isolation', 'serializable']], tag: 'BEGIN' }],
    ['start transaction read only', { kind: 'begin', modes: [['transaction_read_only', 'on']], tag: 'START TRANSACTION' }],
    ['END', { kind: 'commit', chains: false }],
    ['rollback to savepoint a', { kind: 'rollback to', name: 'a' }],
    ["set session time zone 'UTC'", sets('timezone', 'UTC')],
    ['set search_path to a, "B"', sets('search_path', 'a, "B"')],
    ["set names 'utf8'", sets('client_encoding', 'utf8')],
    ['set x to default', sets('x', undefined)],
    ['set session authorization default', sets('session_authorization', undefined)],
    ['set session characteristics as transaction read only', sets('default_transaction_read_only', 'on')],
    ['reset all', { kind: 'reset all' }],
    ['show transaction isolation level', { kind: 'show', name: 'transaction_isolation' }],
    ['fetch forward all in "C d"', { kind: 'fetch', name: 'C d', rowsMax: Number.POSITIVE_INFINITY, moves: false }],
    ['deallocate prepare all', { kind: 'deallocate', name: undefined }],
    ['unlisten *', { kind: 'nothing', tag: 'UNLISTEN' }],
  ])('%s', (sql, expected) => {
    expect(parseCommand(sqlTokens(sql))).toEqual(expected);
  });

  test.each([
    'select 1',
    'show tables',
    'show functions',
    "copy a to 'b.parquet'",
    "copy b from 'a.csv'",
    '"begin"',
    'with begin as (select 1) select 2',
  ])('but not %s', (sql) => {
    expect(parseCommand(sqlTokens(sql))).toEqual({ kind: 'engine' });
  });

  test.each([
    ['fetch backward 1 from c', '55000'],
    ['fetch prior from c', '55000'],
    ['declare c scroll cursor for select 1', '0A000'],
    ['declare c cursor for', '42601'],
    ['copy a to stdout (format xml)', '42601'],
    ['copy a to stdout (compression gzip)', '42601'],
    ["copy a to stdout delimiter 'ab'", '42601'],
    ["copy a to stdout delimiter 'a'", '0A000'],
  ])('and refuses %s', (sql, sqlState) => {
    expect(() => parseCommand(sqlTokens(sql))).toThrow(expect.objectContaining({ sqlState }));
  });
});
