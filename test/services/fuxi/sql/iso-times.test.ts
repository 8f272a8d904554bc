import { describe, expect, test } from 'vitest';
import type { SplitsFile } from '../../../../services/datasets/contract.ts';
import { readDeclaredSchema } from '../../../../services/fuxi/functions/read-schema.ts';
import { seededRandom } from '../../../helpers/seeded-random.ts';
import { RUN_SEED, seeds } from '../../../helpers/seeds.ts';
import { files, runSql, type SqlOptions } from './run-sql.ts';

type Format = 'csv' | 'json' | 'task';

/** A table with the columns `id`, from 1, and `d`. */
async function tableOf(times: readonly string[], format: Format): Promise<SqlOptions> {
  if (format === 'json') return { input: files(format, times.map((d, i) => JSON.stringify({ id: i + 1, d })).join('\n')) };
  const input = files('csv', ['id,d', ...times.map((d, i) => `${i + 1},${d}`)].join('\n'));
  if (format === 'csv') return { input };
  const { bytes } = await runSql('from input', { input, to: 'table' });
  const table = await readDeclaredSchema('/in/0.parquet', bytes);
  return { input: files('parquet', bytes), plan: { files: ['/in/0.parquet'], table, instances: [[[0, 0, 1]]] } as SplitsFile };
}

async function ask(sql: string, times: readonly string[], format: Format = 'csv'): Promise<string> {
  const { bytes } = await runSql(sql, await tableOf(times, format));
  return String(bytes).trim().replaceAll('\t', '|').replaceAll('\n', ' ');
}

const SUMMER = '2025-10-26T02:30:00+02:00';
const WINTER = '2025-10-26T02:10:00+01:00';
const EARLIER = '2025-01-01T00:00:00+01:00';
const LATER = '2025-12-31T00:00:00+01:00';

describe.each<Format>(['csv', 'json', 'task'])('in %s', (format) => {
  test.each([
    ['select arg_max(id, d), max(d), min(d) filter (id > 0) from input', `2|${WINTER}|${SUMMER}`],
    ["select id from input where d > '2025-10-26 01:00:00+00'", '2'],
    ['select d from input order by d desc', `${WINTER} ${SUMMER}`],
  ])('times with two offsets are ordered as times, and keep their text: %s', async (sql, rows) => {
    expect(await ask(sql, [SUMMER, WINTER], format)).toBe(rows);
  });
});

test.each([
  ['select a.id from input a join input b on a.d > b.d', '2'],
  ["select id from input where d between '2025-10-26 00:00' and '2025-10-26T00:30:00Z'", '1'],
  ['select greatest(a.d, b.d) from input a join input b on a.id < b.id', WINTER],
  ["select median(id) from input where d > '2025-10-26 01:00:00+00' order by 1", '2.0'],
  ['select distinct max(d) over () from input', WINTER],
  ['select typeof(1e-2), typeof(0.01), (250 * 1e-2)::int, 1 - -2e0, 1e30 from input order by d limit 1', 'DOUBLE|DECIMAL(3,2)|2|3.0|1e+30'],
  ['select id from input qualify row_number() over (order by d desc) = 1', '2'],
  ['select list(id order by d) from input', '[1, 2]'],
  ['select id, max(d) as d from input group by id order by d limit 1', `1|${SUMMER}`],
  ['select d, count(*) from input group by all order by all limit 1', `${SUMMER}|1`],
  ['select distinct d from input order by 1 limit 1', SUMMER],
  ['with t as (select id, d as at_time from input) select max_by(id, at_time) from t', '2'],
  ['select id from input where d = (select max(d) from input)', '2'],
  ['select "max(d)" from (select max(d) from input)', WINTER],
  ['select max(length(d)), arg_max(id, d) from input', '25|2'],
  ['select substr(d, 12, 5) from input order by d', '02:30 02:10'],
  ['select a.id, b.id from input a asof join input b on a.d > b.d', '2|1'],
  ['from input order by 2 limit 1', `1|${SUMMER}`],
  ['from input order by all limit 1', `1|${SUMMER}`],
  ['from input order by 1 desc limit 1', `2|${WINTER}`],
])('%s', async (sql, rows) => {
  expect(await ask(sql, [SUMMER, WINTER])).toBe(rows);
});

test.each([
  [['2025-12-31T10:00:00Z', '2025-12-31T10:00:00.500Z']],
  [['2025-12-31T10:00:00.000000001Z', '2025-12-31T10:00:00.000000002Z']],
  [['2025-12-31T10:00+02:00', '2025-12-31T09:00Z']],
  [['2025-12-31 10:00:00 +0200', '2025-12-31 09:00:00 +0000']],
  [['2025-12-31T09:00:00', '2025-12-31 10:00:00']],
])('the second of %j is the later', async (times) => {
  expect(await ask('select arg_max(id, d), max(d) from input', times)).toBe(`2|${times[1]}`);
});

test('nested times are ordered as times', async () => {
  const input = files('json', [SUMMER, WINTER].map((d) => JSON.stringify({ o: { d } })).join('\n'));
  expect(String((await runSql("select max(o.d), min(o['d']) from input", { input })).bytes)).toBe(`${WINTER}\t${SUMMER}\n`);
});

test('times with one offset are compared with a day in their own time, and with a time in any spelling', async () => {
  const times = ['2025-12-31T23:30:00+02:00', '2026-01-01T00:30:00+02:00'];
  expect(await ask("from input where d >= '2026-01-01'", times)).toBe(`2|${times[1]}`);
  expect(await ask("from input where d > '2025-12-31 22:00:00+00'", times)).toBe(`2|${times[1]}`);
});

test('a list of mixed times, where no key can stand, is not sorted as text', async () => {
  await expect(ask('select list(d order by d) from input', [SUMMER, WINTER])).rejects.toThrow('Write d::timestamptz');
  expect(await ask('select median(d) from input', [WINTER, WINTER])).toBe(WINTER);
});

test('a pivot, where no key can stand, is refused if the times may be mixed', async () => {
  const sql = 'pivot input on id > 0 using max(d)';
  await expect(ask(sql, [SUMMER, WINTER])).rejects.toThrow('Write d::timestamptz');
  await expect(ask(sql, [EARLIER, SUMMER, LATER], 'task')).rejects.toThrow('Write d::timestamptz');
  expect(await ask(sql.replace('(d)', '(d::timestamptz)'), [SUMMER, WINTER])).toBe('2025-10-26 01:10:00+00');
  expect(await ask(sql, [WINTER, WINTER])).toBe(WINTER);
});

test.each([
  'select d from input union select d from input order by 1',
  'select d from input union select d from input order by all',
  'with t as (from input) select d from t except select d from t where id > 9 order by d limit 4',
  'from (select d from input where id = 2 union all select d from input where id != 2 order by d)',
])("a union is sorted by time, also if another offset hides between the bounds of a task's table: %s", async (sql) => {
  expect(await ask(sql, [LATER, WINTER, SUMMER, EARLIER], 'task')).toBe([EARLIER, SUMMER, WINTER, LATER].join(' '));
});

test('generated times are ranked like their instants', async () => {
  const random = seededRandom(RUN_SEED);
  for (let round = 0; round < seeds(24, 3); round++) {
    const instants = [...new Set(Array.from({ length: 20 }, () => 1_767_200_000_000 + 500 * random.int(200_000)))];
    const times = instants.map((instant) => {
      const hours = random.int(5) - 2;
      const offset = hours === 0 ? 'Z' : `${hours < 0 ? '-' : '+'}0${Math.abs(hours)}:00`;
      return new Date(instant + hours * 3_600_000).toISOString().replace(/(\.000)?Z/, offset);
    });
    const ranks = instants.map((instant) => instants.filter((other) => other <= instant).length);
    const sql = 'select count(*) from input a join input b on b.d <= a.d group by a.id order by a.id';
    expect(await ask(sql, times, (['csv', 'json', 'task'] as const)[round % 3])).toBe(ranks.join(' '));
  }
});
