import { DuckDBInstance } from '@duckdb/node-api';
import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { describeProblem } from '../../../../../services/base/problems.ts';
import { parseJob } from '../../../../../services/fuxi/core/document/document.ts';
import { valuesOf } from '../../../../../services/fuxi/core/document/for-each.ts';
import type { Job } from '../../../../../services/fuxi/core/document/job.ts';
import { fillCommand } from '../../../../../services/fuxi/core/document/placeholders.ts';
import { fileAccessesOf } from '../../../../../services/fuxi/core/document/submission.ts';
import { predecessorsOf } from '../../../../../services/fuxi/core/document/task-graph.ts';
import { describePipes } from '../../../../../services/fuxi/core/job-master/describe-job.ts';
import { divideRows } from '../../../../../services/fuxi/core/plan/row-ranges.ts';
import { linkQueries } from '../../../../../services/fuxi/sql/link-queries.ts';
import { nameJobTables } from '../../../../../services/odps/client.ts';

async function link(tasks: object, more: object = {}) {
  const parsed = parseJob({ name: 'job', tasks, ...more });
  return parsed.ok ? linkQueries(parsed.job, nameJobTables) : parsed;
}

async function jobOf(tasks: object, more?: object): Promise<Job> {
  const linked = await link(tasks, more);
  if (!linked.ok) throw new Error(linked.problems.map(describeProblem).join('\n'));
  return linked.job;
}

const sql = (query: string, more: object = {}) => ({ run: { sql: query }, ...more });
const python = (more: object = {}) => ({ run: { python: 'a.py#f' }, ...more });
const command = (more: object = {}) => ({ run: { command: ['cat'] }, ...more });
const pipesOf = (job: Job): string[] => describePipes(job).map(({ from, to }) => `${from} > ${to}`);

test('the short form gives the same job as pipes', async () => {
  const short = await jobOf({ a: python({ input: { path: 'pangu://local/in', format: 'csv' } }), b: python({ input: 'a' }) });
  const pipes = [
    { source: { filePattern: 'pangu://local/in', format: 'csv' }, destination: { accessPoint: 'a:input' } },
    { source: { accessPoint: 'a:output' }, destination: { accessPoint: 'b:input' } },
  ];
  expect(await jobOf({ a: python(), b: python() }, { pipes })).toEqual(short);
});

test.each([
  ['from Orders', ['orders:output > q:orders']],
  ['with orders as (select 1) from orders', []],
  ['select extract(year from now()), 1 is distinct from 2 -- from orders', []],
  ["from 'cities.csv', cities.parquet, read_csv('lib/x.csv'), range(3), duckdb_tables, information_schema.tables", []],
  ['from public.orders', ['SQL table orders > q:public.orders']],
  ['from q', ['SQL table q > q:q']],
  ["select 'é', (from 'oss://b/x.json' limit 1) from eu.sales", ['oss://b/x.json > q:oss://b/x.json', 'SQL table eu.sales > q:eu.sales']],
  ["with wide as (pivot orders on (city || 'é') using sum(n)) from wide, other", ['orders:output > q:orders', 'SQL table other > q:other']],
  ['summarize orders', ['orders:output > q:orders']],
])('%s reads %j', async (query, pipes) => {
  expect(pipesOf(await jobOf({ orders: python(), q: sql(query) })).sort()).toEqual(pipes.sort());
});

test('a signed job needs the rights for the files that its queries name', async () => {
  const job = await jobOf({ q: sql("from '/in/*.csv', read_json('/*.json')", { output: '/out' }) });
  expect(fileAccessesOf(job).map(({ operation, path }) => `${operation} ${path}`)).toEqual(['read /in', 'read /', 'write /out']);
});

test('readers wait for checks, unless the checks read them', async () => {
  const { tasks } = await jobOf({ a: python({ checks: { sql: 'from a anti join b using (id)' } }), b: sql('from a'), c: sql('from a') });
  expect([predecessorsOf(tasks.b!), predecessorsOf(tasks.c!)]).toEqual([['a'], ['a', 'a.checks']]);
});

test.each([
  [{ a: command({ matrix: {} }) }, 'tasks.a.matrix: is not a known field here; did you mean "forEach"?'],
  [{ a: command({ depends_on: [] }) }, 'did you mean "needs"?'],
  [{ a: command({ environment: {} }) }, 'did you mean "env"?'],
  [{ a: command({ chekcs: {} }) }, 'did you mean "checks"?'],
  [{ a: python({ checks: { not_null: ['a'] } }) }, 'tasks.a.checks.not_null: is not a known field here; did you mean "notNull"?'],
  [{ a: python({ output: { table: 't', partitions: {} } }) }, 'did you mean "partition"?'],
  [{ a: python({ input: 'b' }) }, 'there is no task "b"'],
  [{ a: command(), b: python({ input: 'a' }) }, 'reads a, which gives no table'],
  [{ a: python(), b: command({ input: 'a' }) }, 'give its command "stdin"'],
  [{ a: sql('from b'), b: sql('from a') }, 'the tasks form a cycle'],
  [{ a: python(), b: sql('from a', { instances: 2 }) }, 'would run the whole query that many times'],
  [{ a: sql('select 1', { secrets: ['X'] }) }, 'tasks.a.secrets: is for functions, commands and modules'],
  [{ a: command({ env: { FEITIAN_JOB: 'x' } }) }, 'does not begin with a digit or FEITIAN_'],
  [{ a: command({ env: { N: 7 } }) }, 'put it in quotes'],
  [{ a: python({ batches: true }) }, 'needs an "input"'],
  [{ a: python({ output: { table: 't', partition: { day: '{date}' } } }) }, 'the job has no date'],
  [{ a: python({ output: { table: 't' } }), b: python({ output: { table: 'T', partition: { day: '1' } } }) }, 'overlaps'],
  [{ a: python({ output: '/x' }), b: python({ output: 'pangu://local/x/y' }) }, 'overlaps'],
  [{ a: python({ when: 'failed' }), b: python({ needs: 'a' }) }, 'different values of "when"'],
  [{ a: python(), b: python({ input: 'a', when: 'published' }) }, 'read the published path or table instead'],
  [{ a: python({ types: { orders: { id: 'text' } } }) }, 'is no table of files that a reads'],
  [{ a: python({ forEach: { x: Array(1_000).fill(1), y: Array(1_000).fill(1), z: [1, 2] } }) }, 'gives 2000000 instances; at most 50000'],
  [{ a: python({ forEach: ['x'.repeat(2 ** 20)] }) }, 'more than 1 MiB'],
  [{ a: python({ forEach: [Number.POSITIVE_INFINITY] }) }, 'must be a value of JSON'],
])('refuses %#: $1', async (tasks, message) => {
  await expect(jobOf(tasks)).rejects.toThrow(message);
});

describe('forEach', () => {
  test('a grid has every combination, and the last name changes fastest', () => {
    expect(valuesOf({ grid: { a: [1, 2], b: ['x', 'y'] } }).map(({ a, b }) => `${a}${b}`)).toEqual(['1x', '1y', '2x', '2y']);
  });

  test('a command gets its values after the date, and any value only as a whole argument', async () => {
    const run = { command: ['awk', '{{print}} {date} {n}', '{n}', '{{date}}'] };
    const { program } = (await jobOf({ a: { run, forEach: { n: [1] } } }, { date: '2026-01-31' })).tasks.a!;
    const filled = (n: string) => fillCommand((program as typeof run).command, { n });
    expect(filled('7')).toEqual(['awk', '{print} 2026-01-31 7', '7', '{date}']);
    expect(() => filled('7; rm x')).toThrow('could change its meaning');
    expect(() => fillCommand(['{m}'], { n: 1 })).toThrow('"forEach" gives only n');
  });
});

test('batches give each row to exactly one instance, in order', () => {
  const files = fc.array(fc.array(fc.record({ rows: fc.nat(20), bytes: fc.nat(100) }), { maxLength: 4 }), { maxLength: 5 });
  fc.assert(
    fc.property(files, fc.oneof(fc.constant('auto' as const), fc.integer({ min: 1, max: 30 })), (groups, wanted) => {
      const { instances } = divideRows(groups, wanted, 120);
      const rowsOf = (file: number, first: number, count: number) => Array.from({ length: count }, (_, i) => `${file}:${first + i}`);
      const all = groups.flatMap((each, file) =>
        rowsOf(
          file,
          0,
          each.reduce((sum, { rows }) => sum + rows, 0),
        ),
      );
      const divided = instances.map((ranges) => ranges.flatMap((range) => rowsOf(...range)));
      expect(divided.flat()).toEqual(all);
      if (wanted === 'auto') return;
      expect(divided).toHaveLength(wanted);
      for (const rows of divided) expect(Math.abs(rows.length - all.length / wanted)).toBeLessThan(1);
    }),
  );
});

test('checks fail exactly where a plain count finds a violation', async () => {
  const connection = await (await DuckDBInstance.create()).connect();
  const value = fc.option(fc.nat(3));
  await fc.assert(
    fc.asyncProperty(fc.array(fc.tuple(value, value), { maxLength: 6 }), fc.nat(6), fc.nat(6), async (rows, rowsMin, rowsMax) => {
      await connection.run(`create or replace table "my-task" ("a b" int, "it's" int)`);
      for (const row of rows) await connection.run('insert into "my-task" values ($1, $2)', row);
      const checks = { unique: ['a b', "it's"], notNull: ["it's"], rowsMin, rowsMax, sql: 'from "my-task" where "a b" = 3 -- threes' };
      const parsed = parseJob({ name: 'job', tasks: { 'my-task': python({ checks }) } });
      const { sql: query } = (parsed as { job: Job }).job.tasks['my-task.checks']!.program as { sql: string };
      const failed = (await connection.runAndReadAll(query)).getRows().map(([problem]) => /^\w+/.exec(String(problem))![0]);
      const keys = rows.filter((row) => !row.includes(null)).map(String);
      const violated = {
        notNull: rows.some((row) => row[1] === null),
        rowsMax: rows.length > rowsMax,
        rowsMin: rows.length < rowsMin,
        sql: rows.some((row) => row[0] === 3),
        unique: new Set(keys).size < keys.length,
      };
      expect(failed.sort()).toEqual(Object.entries(violated).flatMap(([name, isViolated]) => (isViolated ? [name] : [])));
    }),
    { numRuns: 40 },
  );
});
