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
  [{ inputs: { a: { path: '/a', format: 'lines' } } }, 'inputs.a.format: must be that of a table'],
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

it("gives a step's append the batch of its pipeline, whatever its text looks like", () => {
  const tasks = { a: { run: { sql: "select '{hour}'" }, output: { table: 't', append: true } } };
  const batch = (more: object) =>
    link(tasks, { partOf: 'daily', appendsOnce: true, date: '2026-01-31T02:15', ...more }).tasks.a!.load!.batch;
  expect(batch({ date: '2026-01-31T00:00' })).toBe('2026-01-31 daily');
  expect(batch({ schedule: { cron: '15 * * * *' } })).toBe('2026-01-31T02 daily');
  expect(() => batch({})).toThrow('this pipeline has no period');
  expect(() => batch({ appendsOnce: undefined })).toThrow('needs a newer feitian/pipeline');
});

it.each([
  [' SELECT *\nFROM input ; ', ['a']],
  ['select* from input', ['a.read', 'a']],
  ['from input; select 1', ['a.read', 'a']],
])('keeps the released tasks for the query %j', (sql, order) => {
  expect(link({ a: { run: { sql }, input } }).order).toEqual(order);
});

const mirror = { input: { connection: 'shop', tables: 'public.*' }, output: { schema: 'shop' } };

it.each([
  [{ run }, 'has no "run"'],
  [{ output: { table: 't' } }, 'must be like { "schema": "shop" }'],
  [{ input }, 'must be like { "connection": "shop", "tables": "public.*" }'],
  [{ input: { ...mirror.input, since: 'at' } }, 'finds the changes'],
  [{ input: { ...mirror.input, tables: 'a.b.c' } }, 'a name with a dot needs double quotes'],
  [{ input: { tables: 'public.*' } }, 'connection'],
  [{ output: { schema: 'shop', key: ['id'] } }, 'follow their sources'],
  [{ input: { ...mirror.input, types: { 'lines.rate': 'decimal' } } }, 'the type of lines.rate must be a decimal of up to 38 digits'],
  [{ input: { ...mirror.input, types: { rate: 'double' } } }, 'rate must name a column with its table'],
  [{ input: { ...mirror.input, invalid: null } }, 'must name its columns, such as'],
  [{ input: { ...mirror.input, invalid: { 'lines.rate': 0 } } }, 'must be null'],
  [{ output: { schema: 'information_schema' } }, 'schema of the system'],
  [{ checks: { unique: ['id'] } }, 'needs a single table'],
  [{ instances: 2 }, '"atOnce" limits them'],
])('refuses a mirror with %j', (fields, problem) => {
  expect(() => link({ copy: { ...mirror, ...fields } })).toThrow(problem);
});

it('refuses two mirrors into one schema, a mirror as the input of a task, and a task with neither a program nor tables', () => {
  expect(() => link({ a: mirror, b: mirror })).toThrow('is also the schema of a');
  expect(() => link({ copy: mirror, next: { run, input: 'copy' } })).toThrow('name one of its tables');
  expect(() => link({ copy: { input } })).toThrow('tasks.copy.run');
});
