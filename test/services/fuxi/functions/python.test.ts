import fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { RUN_SEED } from '../../../helpers/seeds.ts';
import { cutAtRows, lacksPythonTables, python, TableTasks, typesOf } from './table-tasks.ts';

let tasks: TableTasks;
beforeAll(async () => {
  tasks = await TableTasks.start();
});
afterAll(() => tasks.stop());

describe.skipIf(lacksPythonTables())('a Python function', () => {
  test('gets exactly the rows of its ranges, in batches, and its class is constructed once', async () => {
    const file = await tasks.parquetOf('select range as id, id::varchar as text from range(10000)', ', row_group_size 2048');
    const cuts = fc.sample(fc.integer({ min: 1, max: 9999 }), { seed: RUN_SEED, numRuns: 5 }).sort((a, b) => a - b);
    const input = cutAtRows(await tasks.userFiles('parquet', file), [0, 0, ...cuts, 10_000]);
    const source = `import os, pyarrow as pa
from helper import LIMIT
class fit:
    def __init__(self):
        print('loading', pa.cpu_count())
        open('weights', 'w').close()
    def __call__(self, table):
        assert 0 < table.num_rows <= LIMIT and os.path.exists('weights')
        print('instance', os.environ['FEITIAN_INSTANCE'])
        return table`;
    const { program, files } = python(source, 700);
    const run = await tasks.run({ program, files: { ...files, 'helper.py': 'LIMIT = 700' }, input, publish: 'parquet' });
    expect(run.logs[0]).toBe('loading 1\n');
    expect(run.results[0]!.hasNoFiles).toBe(true);
    for (const [i, log] of run.logs.entries()) if (i > 0) expect(log).toMatch(new RegExp(`^(instance ${i}\n)*$`));
    expect(run.results.map(({ recordsOut }) => recordsOut)).toEqual(input.splits.instances.map((ranges) => ranges[0]![2]));
    const same = 'select list(id) = range(10000) and bool_and(text = id::varchar) as same from input';
    expect(await tasks.rows(await run.table(), same)).toEqual([{ same: true }]);
  });

  test('may return or yield rows and the tables of each library, also asynchronously', async () => {
    const source = `import asyncio, multiprocessing, numpy as np, pandas as pd, polars as pl, pyarrow as pa
def square(n): return n * n
def reused():
    row, buffer = {'tags': []}, np.zeros(1, 'int64')
    for n in (8, 9):
        row['n'], row['tags'][:] = n, [n]
        yield row
    for n in (10, 11):
        buffer[0] = n
        yield pa.table({'n': buffer})
async def rows():
    await asyncio.sleep(0)
    yield [{'n': np.int32(6)}]
def pool():
    for method in ('fork', 'spawn'):
        with multiprocessing.get_context(method).Pool(1) as workers: n = workers.apply(square, [7])
    return {'n': n}
async def fit(kind):
    return {
        'none': lambda: None,
        'pandas': lambda: pd.DataFrame({'n': [1, 1], 'x': [0.5, 1.0]}).groupby('n').sum(),
        'polars': lambda: pl.DataFrame({'n': [2], 'x': [3], 'tags': [[]]}).lazy(),
        'arrow': lambda: pa.record_batch({'n': pa.array([3], 'int8'), 'x': [None]}),
        'async': rows, 'reused': reused, 'pool': pool,
    }[kind]()`;
    const values = ['none', 'pandas', 'polars', 'arrow', 'async', 'reused', 'pool'].map((kind) => ({ kind }));
    const table = await tasks.tableOf({ ...python(source), values });
    expect(typesOf(table)).toEqual({ n: 'BIGINT', x: 'DOUBLE', tags: 'BIGINT[]' });
    const rows = await tasks.rows(table, "select concat_ws(' ', n, x, tags::varchar) as row from input order by n");
    expect(rows.map(({ row }) => row)).toEqual(['1 1.5', '2 3.0 []', '3', '6', '8 [8]', '9 [9]', '10', '11', '49']);
  });

  test("gives Polars's integers of 128 bits as decimals, or names their column", async ({ skip }) => {
    const hasType = await tasks.tableOf(python("import polars as pl\ndef fit(): return [{'has': hasattr(pl, 'Int128')}]"));
    skip(!(await tasks.rows(hasType, 'from input'))[0]!.has, 'this version of Polars has no such integers');
    const returning = (value: string) =>
      python(`import polars as pl\ndef fit(): return pl.DataFrame({'n': pl.Series([${value}], dtype=pl.Int128)})`);
    const table = await tasks.tableOf(returning('10**30'));
    expect(await tasks.rows(table, 'select n::varchar as n from input')).toEqual([{ n: `1${'0'.repeat(30)}` }]);
    await expect(tasks.tableOf(returning('10**38'))).rejects.toThrow('the column "n" has integers of 39 digits');
    const nested = python("import polars as pl\ndef fit(): return pl.DataFrame({'n': pl.Series([[1]], dtype=pl.List(pl.Int128))})");
    await expect(tasks.tableOf(nested)).rejects.toThrow('the column "n" has nested integers of 128 bits');
  });

  test('keeps the times of Python and pandas, in any zone and unit', async () => {
    const source = `import datetime as dt, pandas as pd
def fit():
    zone = dt.timezone(dt.timedelta(hours=2))
    yield {'zoned': dt.datetime(2026, 1, 1, 12, tzinfo=zone), 'plain': dt.datetime(2026, 1, 1), 'span': dt.timedelta(hours=-25)}
    yield pd.DataFrame({'zoned': [pd.Timestamp('2026-01-01 12:00', tz=zone)], 'plain': [pd.Timestamp('2026-01-01 00:00:00.000000001')]})`;
    const sql = 'select epoch(zoned)::int as zoned, plain::varchar as plain, span::varchar as span from input';
    expect(await tasks.rows(await tasks.tableOf(python(source)), sql)).toEqual([
      { zoned: 1767261600, plain: '2026-01-01 00:00:00', span: '-1 day -01:00:00' },
      { zoned: 1767261600, plain: '2026-01-01 00:00:00.000000001', span: null },
    ]);
  });

  test('runs to its end without an output', async () => {
    const run = await tasks.run({ ...python("def fit():\n    yield {'any': object()}\n    print('end')"), hasOutput: false });
    expect(run).toMatchObject({ results: [{ recordsOut: 1 }], logs: ['end\n'] });
  });

  test('keeps keys and wider types that appear late, in bounded memory', async () => {
    const source = `import resource, decimal
def fit():
    for n in range(300_000): yield {'n': n, 'text': f'{n:1000}', 'late': None, 'point': None if n < 150_000 or n % 999 else {'x': 1}}
    yield {'n': 0.5, 'late': decimal.Decimal('1.10'), 'new': b'x', 'point': {'y': 'b'}}
    print(resource.getrusage(resource.RUSAGE_SELF).ru_maxrss >> 10)`;
    const run = await tasks.run(python(source));
    const table = await run.table();
    expect(typesOf(table)).toEqual({
      n: 'DOUBLE',
      text: 'VARCHAR',
      late: 'DECIMAL(18,2)',
      point: 'STRUCT(x BIGINT, y VARCHAR)',
      new: 'BLOB',
    });
    const totals = 'select count(*) as rows, sum(n) as n, last(late)::varchar as late, last(point) as point from input';
    expect(await tasks.rows(table, totals)).toEqual([{ rows: 300_001, n: 44_999_850_000.5, late: '1.10', point: { x: null, y: 'b' } }]);
    if (process.platform === 'linux') expect(Number(run.logs[0])).toBeLessThan(300);
  });

  test('gets batches that are bounded in bytes, and an empty one only if no instance has rows', async () => {
    const wide = await tasks.userFiles('parquet', await tasks.parquetOf("select repeat('x', 100000) as text from range(500)"));
    const sizes = python("def fit(table): return {'rows': table.num_rows, 'columns': table.column_names}", 1000);
    const batches = await tasks.rows(await tasks.tableOf({ ...sizes, input: wide, memoryMiB: 256 }));
    expect(Math.max(...batches.map(({ rows }) => Number(rows)))).toBeLessThan(200);
    expect(await tasks.rows(await tasks.tableOf({ ...sizes, input: cutAtRows(wide, [0, 0, 0]) }))).toEqual([
      { rows: 0, columns: ['text'] },
    ]);
  });

  test.each([
    ['plain', "range || repeat('x', 100000) as text"],
    ['in a dictionary beside plain text', "range::varchar as id, repeat('x', 100000) as text"],
    ['nested beside plain text', "range::varchar as id, {'texts': [repeat('x', 100000)]} as nested"],
  ])('reads few rows at a time if they have long text that is %s', async (_, columns) => {
    const input = await tasks.userFiles('parquet', await tasks.parquetOf(`select ${columns} from range(500)`));
    // A batch is a slice of what was read, and keeps all its buffers.
    const source = "def fit(table): return {'rows': table.num_rows, 'mib': table.get_total_buffer_size() >> 20}";
    const table = await tasks.tableOf({ ...python(source, 1000), input, memoryMiB: 256 });
    const query = 'select sum(rows) = 500 as complete, max(mib) <= 32 as bounded from input';
    expect(await tasks.rows(table, query)).toEqual([{ complete: true, bounded: true }]);
  });

  test.each([
    [
      "def fit():\n    helper()\ndef helper():\n    import json\n    {}['city']",
      'ProgramFailed',
      /^KeyError: 'city' \(model.py:5, in helper\)\nTraceback.*\n {2}File "model.py", line 2, in fit/,
    ],
    [
      "def fit(): raise ValueError('x' * 9000 + 'end')",
      'ProgramFailed',
      /^ValueError: x{700,}…x+end \(model.py:1, in fit\)\nTraceback.*\n {2}File "model.py", line 1/,
    ],
    ['def fit(:', 'ProgramFailed', /^SyntaxError: .* \(model.py:1\)/],
    ['def train(): pass', 'ProgramNotFound', /^model.py has no function or class "fit"; it has train$/],
    ['def fit(table): pass', 'InvalidJob', /^fit\(table\) can't be called as fit\(\): missing/],
    [
      'import ctypes\ndef fit():\n    ctypes.string_at(0)',
      'ProgramFailed',
      /^the function's process was killed by SIGSEGV \(model.py:3, in fit\)/,
    ],
    ["def fit(): return [{'a': 'x'}, {'a': b'y'}]", 'InvalidJob', /^the column "a" has values of the types bytes and str/],
    [
      "import pyarrow as pa\ndef fit(): return [pa.table({'a': [2**53 + 1]}), {'a': 0.5}]",
      'InvalidJob',
      /^the column "a" is BIGINT in some rows and DOUBLE/,
    ],
  ])('fails clearly: %j', async (source, code, message) => {
    const failure = await tasks.failure(python(source));
    expect(failure).toMatchObject({ code, message: expect.stringMatching(message) });
    expect(failure.message).not.toContain('_feitian');
  });

  test('reports a lack of memory, a missing file and a damaged input', async () => {
    expect(await tasks.failure(python('def fit(): bytearray(1 << 60)'))).toMatchObject({ isOutOfMemory: true });
    expect(await tasks.failure({ ...python(''), files: {} })).toMatchObject({ code: 'ProgramNotFound' });
    const input = await tasks.userFiles('parquet', (await tasks.parquetOf('from range(1000)')).fill(0xff, 4, 60));
    expect(await tasks.failure({ ...python('def fit(table): pass'), input })).toMatchObject({ code: 'InputCorrupt' });
  });
});
