import { afterAll, beforeAll, expect, test } from 'vitest';
import type { InstanceValues } from '../../../../services/fuxi/contract.ts';
import { TableTasks, typescript, typesOf } from './table-tasks.ts';

let tasks: TableTasks;
beforeAll(async () => {
  tasks = await TableTasks.start();
});
afterAll(() => tasks.stop());

const javascript = (source: string) => ({
  program: { function: 'model.js#fit', language: 'typescript' } as const,
  files: { 'model.js': source },
});

test('a class is constructed once, imports files and packages, and gets batches and values', async () => {
  const source = `import { twice } from './helper.ts';
    import { name } from 'library';
    export class fit {
      constructor() { console.log('loading', name); }
      async *run(rows: { n: number }[], { rate }: { rate: number }) {
        for (const row of rows) yield { ...row, scaled: twice(row.n) * rate, batch: rows.length, instance: process.env.FEITIAN_INSTANCE };
      }
    }`;
  const { program, files } = typescript(source, 2);
  const others = {
    // Without a type, the files are CommonJS.
    'package.json': '{}',
    'helper.ts': 'export const twice = (n: number) => 2 * n;',
    'node_modules/library/index.js': "exports.name = 'library';",
  };
  const input = await tasks.userFiles('csv', 'n,day\n1,2026-01-01\n2,2026-01-02\n3,\n');
  const values = [{ rate: 1 }, { rate: 0.25 }];
  const run = await tasks.run({ program, files: { ...files, ...others }, input: { ...input, isWhole: true }, values, publish: 'csv' });
  expect(run.logs).toEqual(['loading library\n', '']);
  expect(String(run.published[1])).toBe('n,day,scaled,batch,instance\n1,2026-01-01,0.5,2,1\n2,2026-01-02,1.0,2,1\n3,,1.5,1,1\n');
  expect(typesOf(await run.table())).toEqual({ n: 'BIGINT', day: 'DATE', scaled: 'DOUBLE', batch: 'BIGINT', instance: 'VARCHAR' });
});

test('a column keeps the type of the input only if its values fit', async () => {
  const sql = "select 1::tinyint as fits, 1::tinyint as grows, 1.50 as price, 1.50 as third, date '2026-02-28' as day, day as text";
  const source = `export const fit = ([row]) =>
    ({ fits: 2, grows: 300, price: '2.5', third: row.third / 4, day: '2024-02-29', text: '2026-02-29', at: new Date(0), id: 2n ** 70n });`;
  const table = await tasks.tableOf({ ...javascript(source), input: await tasks.tableOf({ program: { sql } }) });
  expect(Object.values(typesOf(table))).toEqual([
    ...['TINYINT', 'BIGINT', 'DECIMAL(3,2)', 'DOUBLE', 'DATE', 'VARCHAR'],
    ...['TIMESTAMP WITH TIME ZONE', 'HUGEINT'],
  ]);
});

test('keys and wider types may appear late, in many segments, and a yielded object may be reused', async () => {
  const source = `export function* fit() {
    const row = { text: 'x'.repeat(4 << 20) };
    for (let n = 0; n < 55; n++) yield Object.assign(row, { n: n === 54 ? 0.5 : n, nested: { ['key' + (n % 2)]: n } });
    yield { late: true };
  }`;
  const table = await tasks.tableOf(javascript(source));
  const sql = 'select list(n)[:54] = range(54) as ordered, sum(n) as n, sum(nested.key1)::int as odd, count(late) as late from input';
  expect(await tasks.rows(table, sql)).toEqual([{ ordered: true, n: 1431.5, odd: 729, late: 1 }]);
});

test('an instance with only empty objects or lists takes the types of the others', async () => {
  const values = [{ labels: {}, tags: [], never: {} }, { labels: { a: 1 }, tags: [{}, { b: true }] }, { tags: [{}] }] as InstanceValues[];
  const table = await tasks.tableOf({ ...javascript('export const fit = (values) => values;'), values });
  expect(await tasks.rows(table, 'from input order by len(tags)')).toEqual([
    { labels: { a: null }, tags: [], never: {} },
    { labels: null, tags: [{ b: null }], never: null },
    { labels: { a: 1 }, tags: [{ b: null }, { b: true }], never: null },
  ]);
});

test.each([
  [
    typescript('type A = 1;\n\nexport function fit() {\n  return (null as any).city;\n}'),
    /^TypeError: .*'city'\) \(model.ts:4, in fit\)\n/,
  ],
  [typescript('export function fit( {'), /^SyntaxError: .* \(model.ts:1\)$/],
  [javascript('\nexport function fit( {'), /^SyntaxError: .* \(model.js:2\)$/],
  [javascript('export const train = () => {};'), /^model.js exports no function or class "fit"; it has train$/],
  [javascript('export const fit = (rows, values) => {};'), /^fit has 2 parameters, but is called as fit\(values\)$/],
  [javascript('export const fit = () => [{ a: 2n ** 60n }, { a: 0.5 }];'), /^the column "a" has both fractions and bigints/],
  [javascript('export const fit = () => ({ a: new Set() });'), /^the column "a" has a value of the type Set/],
  [javascript("export function fit() { Promise.reject(new Error('lost')); }"), /^Error: lost \(model.js:1, in fit\)/],
  [javascript('export const fit = () => new Promise(() => {});'), /^the function waits for a promise that can never settle$/],
])('a failure is clear: %#', async (spec, message) => {
  const failure = await tasks.failure(spec);
  expect(failure.message).toMatch(message);
  expect(failure.message).not.toContain('_feitian');
});

test('a heap overflow counts as a lack of memory', async () => {
  const source = 'export function fit() { for (const all = []; ; ) all.push(new Array(1e5).fill(1)); }';
  expect(await tasks.failure({ ...javascript(source), memoryMiB: 128 })).toMatchObject({ isOutOfMemory: true });
});
