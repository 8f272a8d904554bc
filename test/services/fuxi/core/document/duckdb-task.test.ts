import { expect, it } from 'vitest';
import { describeProblems } from '../../../../../services/base/problems.ts';
import { parseJob } from '../../../../../services/fuxi/core/document/document.ts';
import { linkTables } from '../../../../../services/fuxi/core/document/link-tables.ts';
import type { DuckDbProgram } from '../../../../../services/fuxi/duckdb-contract.ts';

const dbt = { run: { dbt: 'analytics' } };
const command = { run: { command: ['python', 'load.py'] }, output: { schema: 'crm' } };
const parse = (tasks: object, fields: object = {}) => parseJob({ name: 'My-shop', tasks, ...fields });

function tasksOf(tasks: object, fields: object = {}) {
  const parsed = parse(tasks, fields);
  const linked = parsed.ok ? linkTables(parsed.job) : parsed;
  if (!linked.ok) throw new Error(describeProblems(linked.problems));
  return linked.job.tasks;
}

it("names the schema of a dbt project after the job's first name", () => {
  const schemaOf = (task: object, fields?: object) => (tasksOf({ task }, fields).task!.program as DuckDbProgram).duckdb.schema;
  expect(schemaOf(dbt)).toBe('my_shop');
  expect(schemaOf(dbt, { renamedFrom: 'store' })).toBe('store');
  expect(schemaOf({ ...dbt, output: { schema: 'Marts' } })).toBe('marts');
});

it('fills the placeholders of select and vars', () => {
  const run = { dbt: { select: ['{models}', 'tag:daily'], vars: { day: '{date-1d}', limit: 5 } } };
  const { program } = tasksOf({ build: { run } }, { date: '2026-03-01', parameters: { models: 'orders+ @x' } }).build!;
  expect((program as DuckDbProgram).duckdb.dbt).toEqual({
    project: '.',
    select: 'orders+ @x tag:daily',
    vars: { day: '2026-02-28', limit: 5 },
    target: 'prod',
  });
});

it.each([
  [dbt, undefined, ['dbt-core<1.12', 'dbt-duckdb', 'duckdb>=1.5,<1.6']],
  [dbt, ['DBT_core==1.10.2', 'pandas'], ['DBT_core==1.10.2', 'pandas', 'dbt-duckdb', 'duckdb>=1.5,<1.6']],
  [command, ['dlt[duckdb]'], ['dlt[duckdb]', 'duckdb>=1.5,<1.6']],
  [dbt, false, undefined],
  [command, undefined, undefined],
])('gives %j with the requirements %j the libraries %j', (task, requirements, libraries) => {
  expect(tasksOf({ task }, { requirements }).task!.libraries?.requirements).toEqual(libraries);
});

it('lets dbt wait for the tasks that write tables, unless these read its own', () => {
  const load = { run: { sql: 'select 1' }, output: { table: 'raw.one' } };
  const report = { run: { sql: 'from input' }, input: { table: 'my_shop.totals' }, output: { table: 'report' } };
  const tasks = tasksOf({ build: dbt, load, crm: command, report });
  expect(tasks.build!.needs).toEqual(['load', 'crm']);
  expect(tasks.report!.mirrors).toEqual(['build']);
});

it.each([
  [{ run: { dbt: '../elsewhere' } }, 'run.dbt: must be a directory of the project'],
  [{ ...dbt, output: { table: 'totals' } }, 'output: must be like { "schema": "shop" }'],
  [{ ...dbt, output: { schema: 'main' } }, "output: can't be the schema main, which is reserved"],
  [{ ...dbt, input: { table: 'orders' } }, 'input: is not for a task with a private database'],
  [{ ...dbt, inputs: { orders: { table: 'orders' } } }, 'inputs.orders: is a table'],
  [{ ...dbt, checks: { rowsMin: 1 } }, 'checks.rowsMin: needs a single table'],
  [{ ...dbt, when: 'failed' }, 'when: task runs too late'],
  [{ ...command, cache: { by: ['id'] } }, 'cache.by: is for functions'],
  [{ ...command, forEach: [1, 2] }, 'forEach: is not for a task with a private database'],
  [{ ...command, output: { schema: 'crm', append: true } }, 'output.append: is not for a "schema"'],
  [{ ...command, output: [{ schema: 'crm' }, { files: '/logs' }] }, 'output[0].schema: must be the only output'],
  [{ run: { sql: 'select 1' }, output: { schema: 'crm' } }, 'output.schema: must be the only output'],
])('refuses %j', (task, problem) => {
  const parsed = parse({ task });
  expect(parsed.ok || describeProblems(parsed.problems)).toContain(problem);
});

it('rebuilds only a dbt project', () => {
  expect(parse({ task: dbt }, { rebuild: ['task'] }).ok).toBe(true);
  expect(parse({ task: command }, { rebuild: ['task'] }).ok).toBe(false);
});

it('refuses to watch inputs that it does not know', () => {
  const parsed = parse({ task: dbt }, { schedule: { onChange: true } });
  expect(parsed.ok || describeProblems(parsed.problems)).toContain('list them in "schedule.onChange"');
});
