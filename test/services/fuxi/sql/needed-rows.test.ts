import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { hasNeededRows } from '../../../../services/datasets/core/needed-parts.ts';
import { type ParquetFooter, type RowGroup, readFooter, readRowGroup } from '../../../../services/datasets/core/parquet-footer.ts';
import { type Database, openDatabase } from '../../../../services/datasets/duckdb/database.ts';
import { openPlanner, type Planner } from '../../../../services/datasets/duckdb/planner.ts';
import { derivePushdown } from '../../../../services/datasets/duckdb/query-reads.ts';

const GROUPS = 6;
const GROUP_ROWS = 2048;
/** Columns whose values grow with `n`, the number of the row. So each row group has a range of its own. */
const COLUMNS = {
  int: 'n::int',
  big: 'n::bigint * 1000000007 - 5',
  beyond: 'n::bigint * 4000000000000 + 9007199254740992',
  huge: 'n::hugeint * 100000000000000000000',
  small: '(n // 100)::smallint',
  unsigned: 'n::ubigint',
  negative: '(n - 5000)::int',
  decimal: '(n / 100 - 50)::decimal(9,2)',
  long: '(n * 1.5)::decimal(38,3)',
  double: '(n / 8)::double',
  float: '(n / 8)::float',
  day: "date '1969-12-01' + (n // 50)::int",
  time: "timestamp '2026-03-29 00:00:00.5' + n * interval 7 second",
  millis: "('2026-03-29 00:00:00.5'::timestamp + n * interval 7 second)::timestamp_ms",
  nanos: "('2026-03-29 00:00:00.5'::timestamp + n * interval 7 second)::timestamp_ns",
  zoned: "timestamptz '2026-03-29 00:00:00+00' + n * interval 7 second",
  text: "printf('%06d ü''\"', n)",
  gaps: 'case when n % 5 = 0 then n end',
  late: 'case when n > 4000 then n end',
} as const;
type Column = keyof typeof COLUMNS;
/** Their row groups are always read: nothing tells the values of some, and others are compared as another type than they are stored. */
const UNKNOWN = new Set<Column>(['huge', 'unsigned', 'float', 'nanos', 'beyond']);

let directory: string;
let database: Database;
let planner: Planner;
let footer: ParquetFooter;
let groups: RowGroup[];
let path: string;
let types: { name: string; type: string }[];
beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'feitian-test-groups-'));
  database = await openDatabase({ threads: 1, memoryMiB: 256, directories: [directory], spillDirectory: '' });
  planner = await openPlanner(directory);
  const columns = Object.entries(COLUMNS).map(([name, value]) => `${value} as "${name}"`);
  path = join(directory, 'all.parquet');
  await run(`copy (select ${columns.join(', ')} from range(${GROUPS * GROUP_ROWS}) r(n)) to '${path}' (row_group_size ${GROUP_ROWS})`);
  footer = readFooter(await readFile(path));
  groups = footer.groups.map((place) => readRowGroup(footer.description, place));
  types = (await run(`describe from '${path}'`)).map(([name, type]) => ({ name: String(name), type: String(type) }));
});
afterAll(async () => {
  database?.close();
  planner?.close();
  await rm(directory, { recursive: true, force: true });
});

const run = async (sql: string): Promise<unknown[][]> => (await database.connection.runAndReadAll(sql)).getRows();

/** The row groups that a query on the table `t` reads. */
async function groupsRead(sql: string): Promise<number[]> {
  const reads = (await derivePushdown(planner, database.connection, sql, [{ name: 't', columns: types }])).get('t')!;
  return groups.flatMap((group, i) => (hasNeededRows(group, footer.columns, reads) ? [i] : []));
}

/** Those that have rows for a condition. */
async function groupsWith(condition: string): Promise<number[]> {
  const rows = `read_parquet('${path}', file_row_number = true)`;
  return (await run(`select distinct file_row_number // ${GROUP_ROWS} as i from ${rows} where ${condition} order by i`)).map(([i]) =>
    Number(i),
  );
}

test.each(Object.keys(COLUMNS) as Column[])('no row group with rows is left out for a condition on the column %s', async (column) => {
  let leftOut = 0;
  for (const row of [0, GROUP_ROWS, 4 * GROUP_ROWS + 1005, GROUPS * GROUP_ROWS - 1]) {
    const [[value]] = (await run(`select "${column}"::varchar from '${path}' limit 1 offset ${row}`)) as [[string | null]];
    if (value === null) continue;
    for (const comparison of ['=', '<', '<=', '>', '>=', '<>', 'is distinct from']) {
      const condition = `"${column}" ${comparison} '${value.replaceAll("'", "''")}'`;
      const [read, expected] = [await groupsRead(`select count(*) from t where ${condition}`), await groupsWith(condition)];
      expect({ condition, missing: expected.filter((group) => !read.includes(group)) }).toEqual({ condition, missing: [] });
      leftOut += GROUPS - read.length;
    }
  }
  if (UNKNOWN.has(column)) expect(leftOut).toBe(0);
  else expect(leftOut).toBeGreaterThan(GROUPS);
});

test.each<[string, number[]]>([
  ['int between 2048 and 4095', [1]],
  ['int in (5, 5000)', [0, 2]],
  ['int < 100 or int > 12000', [0, 5]],
  ['int < 100 and int > 12000', []],
  ['int = 5 and day > $1', [0]],
  ["text like '00204%'", [0, 1]],
  ["date_trunc('month', day) = '1970-01-01'", [0, 1]],
  ['small = int', [0, 1, 2, 3, 4, 5]],
  ['late is null', [0, 1, 2, 3, 4, 5]],
  // "Not a number" is the largest for DuckDB, and no part of the range.
  ['"double" > 1000', [0, 1, 2, 3, 4, 5]],
  ['"double" < 10', [0]],
])('where %s reads the row groups %j', async (condition, expected) => {
  expect(await groupsRead(`select big from t where ${condition}`)).toEqual(expected);
});

test.each<[string, number[]]>([
  ['select a.int from t a join t b on a.int < b.int where a.int = 1 and b.big > 10000000000000', [0, 4, 5]],
  ['select (select max(int) from t), int from t where int = 1', [0, 1, 2, 3, 4, 5]],
  ['with x as (from t where int = 1) select * from x union all from x', [0]],
])('%s reads what any of its parts need', async (sql, expected) => {
  expect(await groupsRead(sql)).toEqual(expected);
});

test('a query is planned and run with the same time', async () => {
  const times = 'select now(), current_date, today(), current_timestamp, localtimestamp, current_localtime(), get_current_time()';
  await groupsRead(times);
  expect(await run(times)).toEqual(await run(times));
  // Others would need a fixed time too.
  const known = ['in_search_path', 'txid_current'];
  const changing = await run(`select distinct function_name from duckdb_functions()
    where stability = 'CONSISTENT_WITHIN_QUERY' and function_name not in (select function_name from duckdb_functions() where function_type = 'macro')`);
  expect(changing.flat().sort()).toEqual(known);
});
