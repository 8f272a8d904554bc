import { expect, test } from 'vitest';
import { parseJob } from '../../../../../services/fuxi/core/document/document.ts';
import { originOf } from '../../../../../services/fuxi/core/document/origin.ts';
import { sourceTypesOf } from '../../../../../services/fuxi/core/plan/source-types.ts';
import { loadPrograms, withDatedColumns } from '../../../../../services/fuxi/core/record/load-digest.ts';
import type { LoadProgram } from '../../../../../services/fuxi/tables-contract.ts';

/** @param column the one that each input has */
function programOf(task: object, more: object = {}, column = 'a'): LoadProgram {
  const document = {
    name: 'job',
    date: '2026-01-01',
    tasks: { t: { run: { python: 'f.py#f' }, output: { table: 't' }, ...task } },
    ...more,
  };
  const parsed = parseJob(document);
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.problems));
  const opened = { input: { reading: { columns: [{ name: column, type: 'INTEGER' }] } } };
  const plans = Object.values(parsed.job.tasks).map((each) => [each.name, { sourceTypes: sourceTypesOf(each, opened) }]);
  return loadPrograms(originOf(document, { plannedMs: 0, hasParent: false }), parsed.job, Object.fromEntries(plans))('t');
}

test('the date, the name and the resources of a job are not part of its program', () => {
  const input = '/in/{date:dd}';
  expect(programOf({ input, resources: { cpu: 2 } }, { name: 'other', date: '2026-02-03' })).toEqual(programOf({ input }));
});

test("a pipeline's step has the same program in each run, until the columns of its input change", () => {
  const step = (day: string, column?: string) =>
    programOf({ input: `/.pipelines/default/run-${day}/sql-1`, env: { DAY: `2026-01-${day}` } }, { partOf: 'p' }, column);
  expect(step('01').hash).toEqual(step('02').hash);
  expect(step('01').hash).not.toEqual(step('01', 'b').hash);
});

test('a database is a typed source', () => {
  const input = { connection: 'shop', table: 'orders' };
  expect(programOf({ input, run: { sql: 'select a from input' } }).isTyped).toBe(true);
  expect(programOf({ input }).isTyped).toBe(false);
  expect(programOf({ input })).not.toEqual(programOf({ input }, {}, 'b'));
});

test('a query counts by its text, also in a file', () => {
  const inFile = (text: string) => programOf({ run: { sql: 'q.sql' } }, { files: { 'q.sql': text } });
  expect(inFile('select 1')).not.toEqual(inFile('select 2'));
});

test.each([{ schedule: { cron: '@daily' } }, { files: { 'a.txt': '{date}' } }])('with %j, a date in a query is a constant', (more) => {
  const since = (day: string) => programOf({ run: { sql: `from '/in/a.csv' where day > '${day}'` } }, more);
  expect(since('2026-01-01').hash).not.toBe(since('2026-02-01').hash);
  expect(since('2026-01-01').releasedHash).toBe(since('2026-02-01').releasedHash);
});

test('in a document that an outside scheduler may have written, a date counts only as the name of a column', () => {
  const hashOf = (day: string, column: string) =>
    withDatedColumns(programOf({ run: { sql: `select n as "${column}" from '/in/${day}.csv'` } }), [{ name: column }]).hash;
  expect(hashOf('2026-01-01', 'n')).toBe(hashOf('2026-01-02', 'n'));
  expect(hashOf('2026-01-01', '2025-01-01')).toBe(hashOf('2026-01-02', '2025-01-01'));
  expect(hashOf('2026-01-01', '2025-01-01')).not.toBe(hashOf('2026-01-01', '2025-02-01'));
});
