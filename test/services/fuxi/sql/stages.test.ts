import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { TableColumn } from '../../../../services/datasets/contract.ts';
import type { QueryPlan, QueryStage, QueryTablePlan } from '../../../../services/fuxi/query-contract.ts';
import { failureOf, type NodeUnderTest, okay, startNodeUnderTest } from '../runner/node-under-test.ts';
import { runQuery, startQuery } from './run-query.ts';
import { runSql } from './run-sql.ts';

let node: NodeUnderTest;
beforeAll(async () => {
  node = await startNodeUnderTest();
});
afterAll(() => node?.stop());

const column = (name: string, type: string): TableColumn => ({ name, type });
let tables = 0;

/** @param instances the ranges of each of them @default all files as one part */
async function table(
  format: QueryTablePlan['format'],
  contents: readonly (string | Buffer)[],
  reading: QueryTablePlan['table'],
  instances?: QueryTablePlan['instances'],
): Promise<QueryTablePlan> {
  const directory = `pangu://${node.pangu.cluster}/tables/${++tables}`;
  const files = contents.map((_, i) => `${directory}/${i}.${format}`);
  for (const [i, path] of files.entries()) await node.pangu.writeFile(path, contents[i]!, { parents: true });
  const sizes = contents.map((content) => Buffer.byteLength(content));
  const whole = sizes.map((size, i): [number, number, number] => [i, 0, format === 'parquet' ? 1 : size]);
  return { files, sizes, format, table: reading!, instances: instances ?? [whole] };
}

const parquet = async (sql: string): Promise<Buffer> => (await runSql(sql, { to: 'parquet' })).bytes;
/** The first row group of each file is for the instance with its number. */
const oneEach = (count: number): QueryTablePlan['instances'] => Array.from({ length: count }, (_, i) => [[i, 0, 1]]);
const byId = <Row extends Record<string, unknown>>(rows: Row[]): Row[] => rows.sort((a, b) => Number(a.id) - Number(b.id));

const cityColumns = [column('id', 'BIGINT'), column('city', 'VARCHAR')];
const saleColumns = [column('id', 'BIGINT'), column('amount', 'DECIMAL(9,2)')];
const cities = () => parquet("select * from (values (1, 'Ulm'), (2, 'Bern'), (3, 'Oslo')) t(id, city)");
const sales = (from: number, to: number) => parquet(`select range % 5 as id, range / 4 as amount from range(${from}, ${to})`);
const salesTable = async () =>
  table('parquet', await Promise.all([sales(0, 40), sales(40, 70), sales(70, 100)]), { columns: saleColumns }, oneEach(3));

/** What the queries below should give. */
const TOTALS = [0, 1, 2, 3, 4].map((id) => ({
  id,
  total: Array.from({ length: 20 }, (_, i) => (5 * i + id) / 4).reduce((a, b) => a + b, 0),
}));

describe('a stage reads', () => {
  test('its own row groups of Parquet files, with the planned types', async () => {
    const plan: QueryPlan = {
      tables: { sales: await salesTable() },
      partitions: 3,
      stages: [
        { name: 's1', instances: 'all', sql: 'select count(*) as rows, max(amount) as most from t1', reads: { t1: { table: 'sales' } } },
      ],
    };
    expect(await runQuery(node, plan)).toEqual([
      { rows: 40, most: 9.75 },
      { rows: 30, most: 17.25 },
      { rows: 30, most: 24.75 },
    ]);
    const query = await startQuery(node, plan);
    expect(okay(await query.run('s1')).map(({ recordsIn, recordsOut }) => [recordsIn, recordsOut])).toEqual([
      [40, 1],
      [30, 1],
      [30, 1],
    ]);
  });

  test('its own lines of CSV and JSON files, and small tables whole', async () => {
    const csv = 'id;city\n1;Ulm\n2;"Bern; West"\n3;\n';
    const json = '{"id":1,"amount":1.5}\n{"id":2,"amount":2.25}\n{"id":3}\n';
    const form = { delimiter: ';', skip: 0, header: true, columns: [0, 1] };
    const plan: QueryPlan = {
      tables: {
        cities: await table('csv', [csv], { columns: cityColumns, forms: [form] }),
        sales: await table('json', [json], { columns: saleColumns }, [[[0, 0, 30]], [[0, 30, json.length - 30]]]),
      },
      partitions: 2,
      stages: [
        {
          name: 's1',
          instances: 'all',
          sql: 'select t1.*, t2.amount from t1 join t2 using (id)',
          reads: { t1: { table: 'cities' }, t2: { table: 'sales' } },
        },
      ],
    };
    expect(byId(await runQuery(node, plan))).toEqual([
      { id: 1, city: 'Ulm', amount: 1.5 },
      { id: 2, city: 'Bern; West', amount: 2.25 },
      { id: 3, city: null, amount: null },
    ]);
  });

  test('the whole table if it has one instance', async () => {
    const sql = 'select id, sum(amount) as total from t1 group by id';
    const stages: QueryStage[] = [{ name: 's1', instances: 'one', sql, reads: { t1: { table: 'sales' } } }];
    expect(byId(await runQuery(node, { tables: { sales: await salesTable() }, partitions: 3, stages }))).toEqual(TOTALS);
  });
});

describe('stages exchange rows', () => {
  const columns = [column('id', 'BIGINT'), column('total', 'DECIMAL(38,2)')];

  test('by the hash of columns, so that equal values meet', async () => {
    const plan: QueryPlan = {
      tables: { sales: await salesTable(), cities: await table('parquet', [await cities()], { columns: cityColumns }) },
      partitions: 3,
      stages: [
        {
          name: 's1',
          instances: 'all',
          sql: 'select id, sum(amount) as total from t1 group by id',
          reads: { t1: { table: 'sales' } },
          sends: [0],
        },
        { name: 's2', instances: 'one', sql: 'select city, id from t1 where id < 3', reads: { t1: { table: 'cities' } }, sends: [1] },
        {
          name: 's3',
          instances: 'all',
          sql: 'select s1.id, s2.city, sum(total) as total from s1 left join s2 on s1.id = s2.id group by all',
          reads: {
            s1: { stage: 's1', rows: 'partition', columns },
            s2: { stage: 's2', rows: 'partition', columns: cityColumns },
          },
        },
      ],
    };
    const names = [null, 'Ulm', 'Bern', null, null];
    expect(byId(await runQuery(node, plan))).toEqual(TOTALS.map(({ id, total }) => ({ id, city: names[id], total })));
  });

  test('with several readers, by partition and whole', async () => {
    const all = { stage: 's1', rows: 'all', columns: saleColumns } as const;
    const part = { stage: 's1', rows: 'partition', columns: saleColumns } as const;
    const plan: QueryPlan = {
      tables: { sales: await salesTable() },
      partitions: 3,
      stages: [
        { name: 's1', instances: 'all', sql: 'from t1', reads: { t1: { table: 'sales' } }, sends: 'own' },
        { name: 's2', instances: 'one', sql: 'select count(*) as rows from s1', reads: { s1: all } },
        {
          name: 's3',
          instances: 'all',
          sql: `select count(*) as own, (select count(*) from s1_all) as whole, (select rows from s2) as counted from s1`,
          reads: { s1: part, s1_all: all, s2: { stage: 's2', rows: 'all', columns: [column('rows', 'BIGINT')] } },
        },
      ],
    };
    expect(await runQuery(node, plan)).toEqual([40, 30, 30].map((own) => ({ own, whole: 100, counted: 100 })));
  });

  test('when there are none', async () => {
    const none = [column('day', 'DATE'), column('tags', 'VARCHAR[]')];
    const plan: QueryPlan = {
      tables: { sales: await salesTable() },
      partitions: 3,
      stages: [
        {
          name: 's1',
          instances: 'all',
          sql: "select date '2024-01-01' as day, ['a'] as tags from t1 where id > 9",
          reads: { t1: { table: 'sales' } },
          sends: [0],
        },
        {
          name: 's2',
          instances: 'one',
          sql: 'select count(*) as rows, any_value(typeof(day)) as type, max(day) as day, max(tags) as tags from s1',
          reads: { s1: { stage: 's1', rows: 'all', columns: none } },
        },
      ],
    };
    expect(await runQuery(node, plan)).toEqual([{ rows: 0, type: null, day: null, tags: null }]);
  });

  test('between many partitions', async () => {
    const columns = [column('id', 'BIGINT')];
    const sql = 'select range as id from range(300000)';
    const plan: QueryPlan = {
      tables: {},
      partitions: 200,
      stages: [
        { name: 's1', instances: 'one', sql, reads: {}, sends: [0] },
        {
          name: 's2',
          instances: 'one',
          sql: 'select count(distinct id) as ids, count(*) as rows from s1',
          reads: { s1: { stage: 's1', rows: 'partition', columns } },
        },
      ],
    };
    expect(await runQuery(node, plan)).toEqual([{ ids: 300_000, rows: 300_000 }]);
  });

  test('of which one partition has more than fits in memory', async () => {
    const rows = 1_500_000;
    const columns = [column('key', 'BIGINT'), column('note', 'VARCHAR')];
    const plan: QueryPlan = {
      tables: {},
      partitions: 2,
      stages: [
        // All in one partition: 90 MB, for a DuckDB with 64.
        {
          name: 's1',
          instances: 'one',
          sql: `select 7::bigint as key, md5(range::varchar) || range as note from range(${rows})`,
          reads: {},
          sends: [0],
        },
        {
          name: 's2',
          instances: 'all',
          sql: 'select count(distinct note) as notes, count(*) as rows from s1',
          reads: { s1: { stage: 's1', rows: 'partition', columns } },
        },
      ],
    };
    const counted = await runQuery(node, plan, { memoryMiB: 128 });
    expect(counted.sort((a, b) => Number(a.rows) - Number(b.rows))).toEqual([
      { notes: 0, rows: 0 },
      { notes: rows, rows },
    ]);
  });
});

describe('output that is lost', () => {
  const stage = (sql: string): QueryPlan => ({
    tables: {},
    partitions: 4,
    stages: [
      { name: 's1', instances: 'one', sql, reads: {}, sends: [0] },
      {
        name: 's2',
        instances: 'all',
        sql: 'select count(*) as rows from s1',
        reads: { s1: { stage: 's1', rows: 'partition', columns: [column('sum', 'DOUBLE')] } },
      },
    ],
  });

  test('is named, and read again when it was made again', async () => {
    const query = await startQuery(node, stage('select range::double as sum from range(100)'));
    okay(await query.run('s1'));
    okay(await query.run('s2', { instances: [0, 1] }));
    await node.pangu.unlink(query.pathOf('s1', 0));
    expect(failureOf(await query.run('s2', { instances: [2] }))).toMatchObject({
      code: 'ShuffleLost',
      lost: { task: 's1', instances: [0] },
    });
    okay(await query.run('s1', { attempt: 1_001 }));
    okay(await query.run('s2', { instances: [2, 3] }));
    const rows = (await query.result()).map((part) => JSON.parse(String(part)).rows);
    expect(rows.reduce((a, b) => a + b, 0)).toBe(100);
  });

  test.each([
    // A sum of such numbers depends on their order.
    ['sums of floating-point numbers', 'select sum(sqrt(range)) as sum from range(400000) group by range % 50000'],
    [
      'rows that are taken without an order',
      'select sqrt(n) as sum from (select range % 50000 as n from range(400000) group by n) limit 100',
    ],
    ['the first of equal rows', 'select arg_max(sqrt(range), range % 7) as sum from range(400000) group by range % 50000'],
  ])('is the same when it is made again: %s', async (_, sql) => {
    const query = await startQuery(node, stage(sql));
    for (const attempt of [1, 2]) okay(await query.run('s1', { attempt, memoryMiB: 64 }));
    const [first, second] = await Promise.all([1, 2].map((attempt) => node.pangu.readFile(query.pathOf('s1', 0, attempt))));
    expect(first!.equals(second!)).toBe(true);
  });
});

test('rows that another version of DuckDB has shared out are refused', async () => {
  const columns = [column('id', 'BIGINT')];
  const stages: QueryStage[] = [
    { name: 's1', instances: 'one', sql: 'select range as id from range(9)', reads: {}, sends: [0] },
    { name: 's2', instances: 'all', sql: 'from s1', reads: { s1: { stage: 's1', rows: 'partition', columns } } },
  ];
  const query = await startQuery(node, { tables: {}, partitions: 2, stages });
  okay(await query.run('s1'));
  const sent = (await node.pangu.readFile(query.pathOf('s1', 0))).toString('latin1');
  await node.pangu.writeFile(query.pathOf('s1', 0), Buffer.from(sent.replace(/DuckDB version v\d/g, 'DuckDB version v0'), 'latin1'));
  expect(failureOf(await query.run('s2', { instances: [1] })).message).toMatch(/^s1 was run with DuckDB v0.*, and this node has v[1-9]/);
});

describe('a failure tells', () => {
  const failing = async (sql: string, options?: { memoryMiB?: number }): Promise<string> => {
    const stages: QueryStage[] = [{ name: 's1', instances: 'one', sql, reads: {} }];
    const query = await startQuery(node, { tables: {}, partitions: 1, stages });
    const { code, message } = failureOf(await query.run('s1', options));
    return `${code}: ${message}`;
  };

  test('which value does not fit, and shows no SQL that nobody has written', async () => {
    expect(await failing("select cast(c0 as integer) as c0 from (select 'x' || range as c0 from range(3))")).toBe(
      "InvalidJob: the SQL does not fit the input: Conversion Error: Could not convert string 'x0' to INT32 when casting from source column c0",
    );
  });

  test('what to raise if the memory is too small', async () => {
    const message = await failing('select list(md5(range::varchar)) as all from range(3000000)', { memoryMiB: 96 });
    expect(message).toMatch(/^ProgramFailed: Out of Memory Error: .*\nGive it more: "resources\.memoryMiB" of the task/);
  });
});
