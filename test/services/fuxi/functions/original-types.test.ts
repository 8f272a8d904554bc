import { readFileSync } from 'node:fs';
import fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { RUN_SEED } from '../../../helpers/seeds.ts';
import { cutAtRows, type FilesInput, lacksPythonTables, python, TableTasks, type TaskSpec, typescript, typesOf } from './table-tasks.ts';

let tasks: TableTasks;
beforeAll(async () => {
  tasks = await TableTasks.start();
});
afterAll(() => tasks.stop());

const ROWS = 12;
const GENERATED = readFileSync(new URL('./generated-tables.py', import.meta.url), 'utf8');
const generated = (name: string, batchRows?: number) => python(`${GENERATED}\nfit = ${name}`, batchRows);
const withLibraries = (source: string, batchRows?: number) =>
  python(`import numpy as np, pandas as pd, pyarrow as pa\n${source}`, batchRows);
/** A task with one instance for each expression, which it returns. */
const returning = (...expressions: string[]): TaskSpec => ({
  ...withLibraries('def fit(code): return eval(code)'),
  values: expressions.map((code) => ({ code })),
});
/** Gives each file to an instance of its own. */
const byFile = (input: FilesInput): FilesInput => ({
  ...input,
  splits: { ...input.splits, instances: input.splits.instances[0]!.map((range) => [range]) },
});

async function printed(input: FilesInput, expression: string): Promise<string[]> {
  const { logs } = await tasks.run({ ...withLibraries(`def fit(table): print(${expression})`), input });
  return logs.map((log) => log.trim());
}

describe.skipIf(lacksPythonTables())('a generated table reaches the next function as in a direct call', () => {
  test.each(['arrow', 'pandas', 'indexed', 'polars', 'rows'])('%s, from several instances and through batches', async (kind) => {
    const values = { seed: RUN_SEED, kind };
    const [a, b, c] = fc.sample(fc.nat(ROWS), { seed: RUN_SEED, numRuns: 3 }).sort((x, y) => x - y) as [number, number, number];
    const parts = [
      [0, 0],
      [0, a, b],
      [b, c, ROWS],
    ];
    const made = await tasks.tableOf({ ...generated('make'), values: parts.map((bounds) => ({ ...values, bounds })) });
    await tasks.run({ ...generated('check_named'), sideInputs: { other: made }, values: [values] });

    const passed = await tasks.tableOf({ ...generated('same', 5), input: made, isDivided: true });
    const checked = await tasks.tableOf({ ...generated('check', 4), input: cutAtRows(passed, [0, 1, ROWS]), values: [values, values] });
    expect(await tasks.rows(checked, 'select sum(rows)::int as rows from input')).toEqual([{ rows: ROWS }]);
    expect(typesOf(passed)).toEqual(typesOf(made));
  });

  test.each(['arrow', 'indexed', 'polars'])('%s, without rows', async (kind) => {
    const values = { seed: RUN_SEED, kind };
    const input = await tasks.tableOf({ ...generated('make'), values: [{ ...values, bounds: [0, 0] }] });
    expect(await tasks.rows(await tasks.tableOf({ ...generated('check'), input, values: [values] }))).toEqual([{ rows: 0 }]);
  });
});

describe.skipIf(lacksPythonTables())('original types', () => {
  test('SQL, TypeScript and published files get the values in the types of SQL', async () => {
    const table = `pa.table({
      'tensor': pa.FixedShapeTensorArray.from_numpy_ndarray(np.array([[[1, 2], [3, 4]]], 'uint8')), 'half': np.array([0.5], 'float16'),
      'size': pd.Categorical(['S'], ['L', 'S']), 'month': pd.PeriodIndex(['2026-02'], freq='M').array, 'bin': pd.cut([1], [0, 2])})`;
    const run = await tasks.run({ ...returning(table), publish: 'json' });
    const input = await run.table();
    const row = { tensor: [1, 2, 3, 4], half: 0.5, size: 'S', month: '2026-02-01 00:00:00', bin: { left: 0, right: 2 } };
    expect(JSON.parse(String(run.published))).toEqual(row);
    expect(await tasks.rows(input)).toEqual([row]);
    expect(await printed(input, 'table.to_pandas().bin[0]')).toEqual(['(0, 2]']);
    expect(await tasks.rows(await tasks.tableOf({ ...typescript('export const fit = (rows) => rows;'), input }))).toEqual([row]);
  });

  test('NumPy values in rows have wide types in SQL, also after a function has passed them on', async () => {
    const input = await tasks.tableOf(returning("{'n': np.uint8(1), 'vector': np.ones(2, 'float16'), 'image': np.ones((2, 3), 'uint8')}"));
    const types = { n: 'BIGINT', vector: 'DOUBLE[]', image: 'BIGINT[][]' };
    expect(typesOf(input)).toEqual(types);
    expect(await printed(input, "table['image'].type, np.array(table['image'].to_pylist()).shape")).toEqual([
      'fixed_size_list<item: fixed_size_list<item: uint8>[3]>[2] (1, 2, 3)',
    ]);
    for (const result of ['table', 'table.to_pandas()', 'table.to_pylist()'])
      expect(typesOf(await tasks.tableOf({ ...python(`def fit(table): return ${result}`), input }))).toEqual(types);
  });

  test("a frame's index stays a column, with its type", async () => {
    const input = await tasks.tableOf(returning("pd.DataFrame({'n': [1]}, pd.CategoricalIndex(['Ulm'], name='city'))"));
    expect(await printed(input, 'table.to_pandas().city.dtype')).toEqual(['category']);
  });

  const categorical = (values: string) => `pd.DataFrame({'x': pd.Categorical(${values})})`;
  const categories = "table['x'].chunk(0).dictionary.to_pylist(), table['x'].type.ordered";
  test.each([
    [categorical("['c', 'b']"), categorical("['a', 'c']"), categories, "['a', 'b', 'c'] False"],
    [categorical("['S'], ['S', 'L'], True"), categorical("['M'], ['S', 'M', 'L'], True"), categories, "['S', 'M', 'L'] True"],
    [categorical("['S'], ['S', 'L'], True"), categorical("['S'], ['L', 'S'], True"), categories, "['S', 'L'] False"],
    [categorical('range(100)'), categorical('range(100, 200)'), "table['x'].type.index_type", 'int16'],
    [categorical("['a']"), "{'x': 'b'}", "table['x'].type", 'string'],
    ["{'x': np.float32(1)}", "{'x': 0.1}", "table['x'].type", 'double'],
    ["{'x': np.float32(1)}", "{'x': 0.1, 'y': np.int8(1)}", "table['x'].type, table['y'].type", 'double int8'],
    ["{'x': np.float32(1)}", "pa.table({'x': pa.nulls(1, 'float64')})", "table['x'].type", 'float'],
    ["{'x': np.ones((1, 2), 'int8')}", "{'x': np.ones((2, 1), 'int8')}", "table['x'].type", 'list<item: list<item: int8>>'],
    ["{'x': np.ones((0, 4), 'int8')}", "{'x': None}", "table['x'].type", 'list<item: fixed_size_list<item: int8>[4]>'],
    ["pd.DataFrame({'x': [1]}, dtype='Int64')", "{'x': 0.5}", 'table.to_pandas().x.dtype', 'float64'],
  ])('all instances get one type from %s and %s', async (first, second, expression, expected) => {
    expect(await printed(byFile(await tasks.tableOf(returning(first, second))), expression)).toEqual([expected, expected]);
  });

  test('their hash, which counts for skipping, changes with the types and not with the rows', async () => {
    const hashOf = async (values: string) =>
      (await tasks.tableOf(returning(`pa.Table.from_pandas(${categorical(values)})`))).splits.table!.originals!.hash;
    const hash = await hashOf("['a'], ['a', 'b']");
    expect(await hashOf("['b', 'b'], ['a', 'b']")).toBe(hash);
    expect(await hashOf("['a'], ['b', 'a']")).not.toBe(hash);
  });

  test('nanoseconds that SQL would round are text there, with a warning', async () => {
    const run = await tasks.run(
      returning(...[1, 1000].map((n) => `{'at': pd.Timestamp(${n}, tz='Asia/Tokyo'), 'span': pd.Timedelta(${n})}`)),
    );
    const input = await run.table();
    expect(run.results[0]!.report!.warnings![0]).toMatch(/^the column "at" is text outside Python/);
    expect((await tasks.rows(input))[0]).toEqual({ at: '1970-01-01 00:00:00.000000001+00', span: '0 days 00:00:00.000000001' });
    expect(await printed(input, "*table.schema.types, *(each.cast('int64').to_pylist() for each in table)")).toEqual([
      'timestamp[ns, tz=Asia/Tokyo] duration[ns] [1, 1000] [1, 1000]',
    ]);
  });

  test('categories that are too large for a footer are left out, with a warning', async () => {
    const run = await tasks.run(returning("pa.table({'x': pa.DictionaryArray.from_arrays([0], ['a', 'b' * (17 << 20)])})"));
    expect(run.results[0]!.report!.warnings).toEqual([expect.stringContaining('"x" without its categories')]);
    expect(await printed(await run.table(), "table['x'].type, table['x'][0]")).toEqual(['string a']);
  });
});

describe.skipIf(lacksPythonTables())('dictionaries', () => {
  test('one of equally long arrays is one row, with a warning unless it is in a list', async () => {
    const columns = "{'a': np.arange(2), 'b': ['x', 'y']}";
    const run = await tasks.run(returning(columns, `iter([${columns}])`, `[${columns}]`, "{'a': [1], 'b': []}", "{'a': [1], 'c': 'x'}"));
    expect(run.results.map(({ recordsOut }) => recordsOut)).toEqual([1, 1, 1, 1, 1]);
    expect(run.results.map(({ report }) => report?.warnings?.length ?? 0)).toEqual([1, 1, 0, 0, 0]);
    const batched = await tasks.run({
      ...python('def fit(table): return table.to_pydict()', 2),
      input: await run.table(),
      isDivided: true,
    });
    expect(batched.results[0]!.report!.warnings).toEqual([expect.stringContaining('pyarrow.table(dictionary)')]);
  });

  test("pandas' records keep a null text, also in an instance that has no other", async () => {
    const sql = "from (values (null, null, 'nan'::double), ('a', 'x'::enum('x'), 1), (null, null, 'nan')) t(text, kind, x)";
    const input = await tasks.tableOf({ program: { sql } });
    const records = python("def fit(table): return table.to_pandas().to_dict('records')", 2);
    const table = await tasks.tableOf({ ...records, input: cutAtRows(input, [0, 1, 3]) });
    expect(typesOf(table)).toEqual(typesOf(input));
    const asText = 'select columns(*)::varchar from input';
    expect(await tasks.rows(table, asText)).toEqual(await tasks.rows(input, asText));
  });
});
