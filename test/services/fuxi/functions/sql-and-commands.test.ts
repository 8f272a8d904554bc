import fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { inlineValues } from '../../../../services/fuxi/core/columns/sql-values.ts';
import { cutAtRows, type FilesInput, TableTasks, typesOf } from './table-tasks.ts';

let tasks: TableTasks;
beforeAll(async () => {
  tasks = await TableTasks.start();
});
afterAll(() => tasks.stop());

const noFiles = (columns: { name: string; type: string }[]): FilesInput => ({
  kind: 'files',
  format: { kind: 'parquet' },
  splits: { files: [], table: { columns }, instances: [[]] },
});

describe('SQL', () => {
  test('joins side inputs of any name, also empty ones with or without columns', async () => {
    const customers = await tasks.userFiles('csv', 'customer,city,rate\n1,Bonn,1.10\n');
    const sql = "select city, sum(amount * rate) as total from eu.sales join '/customers.csv' using (customer) group by city";
    const totals = async (sales: FilesInput): Promise<string> => {
      const run = await tasks.run({ program: { sql }, sideInputs: { '/customers.csv': customers, 'eu.sales': sales }, publish: 'csv' });
      return String(run.published[0]);
    };
    const sales = await tasks.tableOf({ program: { sql: 'select 1 as customer, 10 as amount' } });
    expect(await totals(sales)).toBe('city,total\nBonn,11.00\n');
    expect(await totals(noFiles(sales.splits.table!.columns))).toBe('city,total\n');
    expect(await totals(noFiles([]))).toBe('city,total\n');
    expect(await tasks.rows(noFiles([]), 'select count(*) as n from input')).toEqual([{ n: 0 }]);
    expect((await tasks.run({ program: { sql: 'from input' }, input: noFiles([]) })).results[0]!.hasNoFiles).toBe(true);
  });

  test('reads ranges of rows, fetches only their row groups, and publishes the rows of its table', async () => {
    const file = await tasks.parquetOf('select range as n from range(6144)', ', row_group_size 2048');
    // The first row group is damaged, and no instance needs it.
    const input = cutAtRows(await tasks.userFiles('parquet', file.fill(0xff, 4, 60)), [2050, 2051, 5000, 6144]);
    const run = await tasks.run({ program: { sql: 'select min(n), max(n), count(*), uuid() as id from input' }, input, publish: 'csv' });
    const lines = run.published.map((published) => String(published).split('\n')[1]!);
    expect(lines.map((line) => line.slice(0, -37))).toEqual(['2050,2050,1', '2051,4999,2949', '5000,6143,1144']);
    expect((await tasks.rows(await run.table())).map(({ id }) => id)).toEqual(lines.map((line) => line.slice(-36)));
  });

  test('widens the types of instances only without loss', async () => {
    const tableOf = (sql: string, ...values: (number | string | null)[]) =>
      tasks.tableOf({ program: { sql }, values: values.map((v) => ({ v })) });
    const scaled = await tableOf('select sum(3) * $v as x', 0.25, 10, null);
    expect(typesOf(scaled)).toEqual({ x: 'DECIMAL(38,2)' });
    expect(await tasks.rows(scaled, 'select sum(x)::varchar as x from input')).toEqual([{ x: '30.75' }]);
    expect(typesOf(await tableOf('select $v as x', null, 'a'))).toEqual({ x: 'VARCHAR' });
    await expect(tableOf('select $v as x', 2 ** 60, 1e-30)).rejects.toThrow('the column "x" is BIGINT in some rows and DOUBLE in others');
  });

  test('gets values as literals, whatever they contain', async () => {
    const untouched = `'$v' as a, $$ $v $$ as "$v", e'\\'$v' as b /* /* ' */ $w */ -- $w`;
    await fc.assert(
      fc.asyncProperty(fc.oneof(fc.string({ unit: fc.constantFrom(..."'\\$v\0-/*\né") }), fc.integer()), async (v) => {
        const found = await tasks.connection.runAndReadAll(inlineValues(`select $v::varchar, ${untouched}`, { v }));
        expect(found.getRows()).toEqual([[String(v), '$v', ' $v ', "'$v"]]);
      }),
    );
    expect(() => inlineValues('select $w', { v: 1 })).toThrow('the SQL uses $w, but "forEach" has only v');
  });

  test('reports a lack of memory', async () => {
    const sql = 'select list(range::varchar) from range(100000000)';
    expect(await tasks.failure({ program: { sql }, memoryMiB: 64 })).toMatchObject({ isOutOfMemory: true });
  });
});

describe('a command', () => {
  test('reads and writes CSV and JSON lines', async () => {
    const input = await tasks.tableOf({ program: { sql: `from (values (1, 'a,"b"' || chr(10)), (9007199254740993, null)) t(id, text)` } });
    for (const format of ['csv', 'json'] as const) {
      const table = await tasks.tableOf({ program: { command: ['cat'], stdin: format, stdout: format }, input });
      expect(await tasks.rows(table, 'select (id + 0)::varchar as id, text from input')).toEqual([
        { id: '1', text: 'a,"b"\n' },
        { id: '9007199254740993', text: null },
      ]);
    }
  });

  test('may print nothing, or numbers that only some instances format', async () => {
    const script = 'case $FEITIAN_INSTANCE in 0) printf "zip,price\\n10115,2\\n";; 1) printf "zip,price\\n01067,1.50\\n";; esac';
    const table = await tasks.tableOf({ program: { command: ['sh', '-c', script], stdout: 'csv' }, values: [{}, {}, {}] });
    const sql = 'select list(zip order by length(zip), zip || 1) as zips, sum(price) as total from input';
    expect(await tasks.rows(table, sql)).toEqual([{ zips: ['01067', '10115'], total: 3.5 }]);
  });

  test('fails if its output is cut off', async () => {
    const failure = await tasks.failure({ program: { command: ['printf', '{"a": 1}\\n{"a": '], stdout: 'json' } });
    expect(failure).toMatchObject({ code: 'ProgramFailed', message: expect.stringMatching(/^the command did not print valid JSON/) });
  });
});
