import { expect, it } from 'vitest';
import { describeProblems } from '../../../../../services/base/problems.ts';
import { parseJob } from '../../../../../services/fuxi/core/document/document.ts';
import { linkTables } from '../../../../../services/fuxi/core/document/link-tables.ts';

function link(tasks: object, more: object = {}) {
  const parsed = parseJob({ name: 'shop', tasks, ...more });
  const linked = parsed.ok ? linkTables(parsed.job) : parsed;
  if (!linked.ok) throw new Error(describeProblems(linked.problems));
  return linked.job;
}

const run = { sql: 'select id from input' };
const input = { connection: 'shop', table: 'Orders', since: 'updated_at' };

it.each([
  [{ output: { table: 't' } }, 'would be replaced by only the new rows'],
  [{ output: '/orders' }, 'would be replaced by only the new rows'],
  [{ output: { connection: 'lake', path: 'orders' } }, 'would be replaced by only the new rows'],
  [{ output: { table: 't', append: true } }, 'would repeat the rows'],
  [{ mayFail: 1 }, 'never reads again'],
  [{ output: { path: '/orders', key: ['id'] } }, 'is for a "table"'],
  [{ output: { table: 't', key: ['id'], append: true } }, "can't be combined"],
  [{ cursor: true }, 'is for functions'],
  [{ input: { table: 't', since: 'at' } }, 'needs a "connection"'],
  [{ input: { connection: 'lake', path: 'a', since: 'at' } }, 'is for a database'],
  [{ input: { connection: 'shop', query: "select '{date}'" } }, 'has no date'],
  [{ input: { path: 's3://lake@other/a' } }, 'must be a path'],
])('refuses %j after a task with "since"', (fields, problem) => {
  expect(() => link({ first: { run, input }, second: { run, input: 'first', ...fields } })).toThrow(problem);
});

it('lets a task that only copies read the database itself, and announces nothing before the export', () => {
  const output = { connection: 'reports', table: 'Orders', key: ['id'] };
  const { order, tasks } = link({
    tell: { run: { command: ['true'] }, when: 'published' },
    copy: { run: { sql: 'from input' }, input, output },
  });
  expect(order).toEqual(['copy', 'copy.export', 'copy.checks', 'tell']);
  expect(tasks.copy).toMatchObject({ program: { source: { table: 'Orders' } }, cursor: { isExported: true } });
});

it.each([
  ["select '{date}'", {}, '2026-01-31 shop'],
  ["select '{date} {hour}'", {}, '2026-01-31T02 shop'],
  ["select '{date}'", { schedule: { cron: '15 * * * *' } }, '2026-01-31T02 shop'],
  ['select 1', { date: '2026-01-31', parameters: { region: 'eu' } }, '2026-01-31 shop region="eu"'],
])('appends %s with %j as the batch %s', (sql, more, batch) => {
  expect(
    link({ a: { run: { sql }, output: { table: 't', append: true } } }, { date: '2026-01-31T02:15', ...more }).tasks.a!.load!.batch,
  ).toBe(batch);
});
