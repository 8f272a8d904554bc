import { expect, test } from 'vitest';
import { describeSqlError } from '../../../infra/cli/odps/print-answer.ts';
import { splitSql } from '../../../infra/cli/odps/split-sql.ts';
import { SqlError } from '../../../services/odps/contract.ts';

test.each([
  ['select 1; select 2', ['select 1'], 'select 2'],
  ['select \';\', "a;b"; ', ['select \';\', "a;b"'], ''],
  ['select 1 -- one; two\n, 2;', ['select 1 -- one; two\n, 2'], ''],
  ['/* a; b */ select 1;;', ['/* a; b */ select 1'], ''],
  ['select $$a;b$$, $x$;$x$;', ['select $$a;b$$, $x$;$x$'], ''],
  ["select 'it''s; open", [], "select 'it''s; open"],
  ['-- only a comment\n;', [], ''],
  ['select 4 - 2 / 1 + $1;', ['select 4 - 2 / 1 + $1'], ''],
  ['/* a /* b; */ c; */ select 1; /* to be', ['/* a /* b; */ c; */ select 1'], '/* to be'],
  [String.raw`select e'\';'; select 2;`, [String.raw`select e'\';'`, 'select 2'], ''],
])('statements end with a semicolon outside of texts and comments: %j', (text, statements, rest) => {
  expect(splitSql(text)).toEqual({ statements, rest });
});

test('a mistake is shown with its position', () => {
  const error = new SqlError('InvalidSql', 'there is no column y', { details: { position: 15, hint: 'There is x.' } });
  expect(describeSqlError("select\n '中文', y\nfrom t", error)).toBe("there is no column y\n   '中文', y\n           ^\nThere is x.");
});
