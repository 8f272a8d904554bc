import { describe, expect, test } from 'vitest';
import type { SplitsFile } from '../../../../services/datasets/contract.ts';
import { readDeclaredSchema } from '../../../../services/fuxi/functions/read-schema.ts';
import { seededRandom } from '../../../helpers/seeded-random.ts';
import { RUN_SEED, seeds } from '../../../helpers/seeds.ts';
import { files, runSql } from './run-sql.ts';

type Format = 'csv' | 'json';

/** Runs the query on a table with the columns `id`, from 1, and `day`. */
async function ask(sql: string, days: readonly string[], format: Format = 'csv'): Promise<string> {
  const rows = days.map((day, i) => (format === 'csv' ? `${i + 1};${day}` : JSON.stringify({ id: i + 1, day })));
  const input = files(format, [...(format === 'csv' ? ['id;day'] : []), ...rows].join('\n'));
  const { bytes } = await runSql(sql, { input });
  return String(bytes).trim().replaceAll('\t', '|').replaceAll('\n', ' ');
}

const AMERICAN = ['1/3/2026', '1/14/2026', '12/25/2025', '01/03/2026'];
const AMBIGUOUS = ['1/3/2026', '10/2/2026', '2/2/2026'];

describe.each<Format>(['csv', 'json'])('in %s', (format) => {
  test.each([
    ['select id from input order by day, id', '3 1 4 2'],
    ['select min(day), max(day) from input', '2025-12-25|2026-01-14'],
    ["select id from input where day > '2026-01-05'", '2'],
    ["select id from input where day = '2026-01-03'", '1 4'],
    ['select count(distinct day) from input', '3'],
    ['select count(*) from (select day from input group by all)', '3'],
    ['select count(*) from input a join input b using (day)', '6'],
    ['select id from (select id, day as d from input) order by d desc limit 1', '2'],
    ['select max(columns(*)) from input', '4|2026-01-14'],
    ['from input order by 2 limit 1', '3|2025-12-25'],
  ])('dates that one format fits are compared as dates: %s', async (sql, rows) => {
    expect(await ask(sql, AMERICAN, format)).toBe(rows);
  });

  test.each([
    [AMBIGUOUS, /whether the day or the month comes first.*strptime\(day, '%d\/%m\/%Y'\) or strptime\(day, '%m\/%d\/%Y'\)/],
    [['1/14/26', '1/3/55'], /the century.*strptime\(day, '%m\/%d\/%y'\)/],
    [['31-DEC-25', '02-JAN-26'], /the century.*'%d-%b-%y'/],
    [['Wed, 31 Dec 2025 10:00:00 CST'], /a time zone's name can have several meanings/],
    [['1/14/2026', '14/1/2026'], /no format fits all/],
    [['n/a', 'n/a', '1/14/2026'], /no format fits all/],
    [['2026-01-02', '2026-01-03', '1/14/2026'], /no format fits all/],
  ])('%j are not compared as text', async (days, message) => {
    await expect(ask('select max(day) from input', days, format)).rejects.toThrow(message);
  });
});

test.each([
  ['from input limit 1', '1|1/3/2026'],
  ['from input order by 1 desc limit 1', '3|2/2/2026'],
  ['select id % 2, count(day) from input group by all order by 1', '0|1 1|2'],
  ['select day as d from input where id in (select 2)', '10/2/2026'],
  ["select id from input where day = '2/2/2026' or day like '10/%'", '2 3'],
  ["select day from input group by day order by strptime(day, '%d/%m/%Y')", '2/2/2026 10/2/2026 1/3/2026'],
  ["select strptime(day, '%m/%d/%Y')::date as day from input order by day desc limit 1", '2026-10-02'],
])('a query that compares no text of dates is not refused: %s', async (sql, rows) => {
  expect(await ask(sql, AMBIGUOUS)).toBe(rows);
});

test.each([
  [['12/31/2025 10:00:00.5', '01/02/2026 10:00:00.12'], '2026-01-02 10:00:00.12'],
  [['12/31/2025 10:00:00 +01:00', '1/2/2026 10:00:00 -05:00'], '2026-01-02 15:00:00+00'],
  [['31. 12. 2025', '2. 1. 2026', '5. 9. 2025'], '2026-01-02'],
  [['Wed, 31 Dec 2025 10:00:00 GMT', 'Fri, 02 Jan 2026 10:00:00 GMT'], '2026-01-02 10:00:00+00'],
  [['31/Dec/2025:10:00:00 +0100', '02/Jan/2026:10:00:00 +0100'], '2026-01-02 09:00:00+00'],
  [['Wednesday, December 31, 2025', 'Friday, January 2, 2026'], '2026-01-02'],
  [['Wed Dec 31 10:00:00 2025', 'Fri Jan  2 10:00:00 2026'], '2026-01-02 10:00:00'],
  [['12/2025', '01/2026'], '2026-01-01'],
  [['May 2025', 'January 2026'], '2026-01-01'],
  [['Sep 5, 2025, 9:30 PM', 'Jan 2, 2026, 9:30 PM'], '2026-01-02 21:30:00'],
])('the latest of %j is %s', async (days, latest) => {
  expect(await ask('select max(day) from input', days)).toBe(latest);
});

describe('codes that look like months', () => {
  test.each([
    ['select day from input group by day order by min(id)', ['12/2025', '3/2025', '1/2026'], '12/2025 3/2025 1/2026'],
    ['select day from input group by day order by min(id)', ['10-2025', '11-1999'], '10-2025 11-1999'],
    ['select count(*) from input a join input b using (day)', ['3/2025', '03/2025'], '2'],
    ['select count(*) from input a join input b using (day)', ['12/2025', '345/2025', '1/2026'], '3'],
    ['select day from input order by day', ['12/2025', '345/2025', '1/2026'], '1/2026 12/2025 345/2025'],
  ])('stay text: %s of %j', async (sql, days, rows) => {
    expect(await ask(sql, days)).toBe(rows);
  });

  test('are refused if the query orders and slices them, with the way to keep their text', async () => {
    await expect(ask('select day[4:] from input order by day', ['12/2025', '01/2026'])).rejects.toThrow(
      /also uses it as text.*"types": \{"day":"text"\}.*types = \{'day': 'text'\}/,
    );
  });
});

describe('in a pivot', () => {
  test.each([
    ['pivot input on id % 2 using max(day)', '2026-01-14|2026-01-03'],
    ['pivot input on id % 2 in (0, 1) using max(day)', '2026-01-14|2026-01-03'],
    ["PIVOT input ON id % 2, 'on (' || (id > 0) /* using */ USING min(day) as earliest", '2026-01-03|2025-12-25'],
    ['pivot input a join range(9) r on a.id = r.range on id % 2 using max(day) group by range order by 1 limit 1', '1||2026-01-03'],
    ['with p as (pivot input on id > 0 using sum(id) group by day) select max(day) from p', '2026-01-14'],
    ['pivot (pivot input on id % 2 using max(day) group by id) on id > 2 using max("1") group by "0" order by 1 limit 1', '2026-01-03'],
  ])('dates are compared as dates: %s', async (sql, rows) => {
    expect(await ask(sql, AMERICAN)).toBe(rows);
  });

  test('dates with two readings are refused, until the query converts them', async () => {
    await expect(ask('pivot input on id > 0 using max(day)', AMBIGUOUS)).rejects.toThrow('whether the day or the month comes first');
    expect(await ask("pivot input on id > 0 using max(strptime(day, '%m/%d/%Y')::date)", AMBIGUOUS)).toBe('2026-10-02');
  });

  test('dates that name the columns stay text', async () => {
    expect(await ask('select "10/2/2026" from (pivot input on day using sum(id))', AMBIGUOUS)).toBe('2');
  });

  test('dates are refused if the query has no syntax tree', async () => {
    const sql = 'pivot input on $$ on $$ || id using max(day)';
    await expect(ask(sql, AMERICAN)).rejects.toThrow('List the values that become columns');
  });
});

describe('dates in nested JSON', () => {
  const text = ['12/31/2025', '01/02/2026'].map((d) => JSON.stringify({ o: { d, name: d[0] }, l: [{ d }], days: [d] })).join('\n');
  const run = async (sql: string): Promise<string> => String((await runSql(sql, { input: files('json', text) })).bytes);

  test.each(['o.d', "o['d']", 'l[1].d', "o->>'d'", "json_extract_string(l, '$[0].d')", 'days[1]'])(
    'are not ordered as text, and the advice works: %s',
    async (value) => {
      await expect(run(`from input order by ${value}`)).rejects.toThrow('it is text here');
      const message = await run(`select max(${value}) from input`).catch(String);
      const [, asDates, asText] = /To compare dates, write (.*) for it. To compare its text, write (.*)/.exec(message)!;
      expect(await run(`select max(${asDates})::date, max(${asText}) from input`)).toBe('2026-01-02\t12/31/2025\n');
    },
  );

  test('leave other keys alone', async () => {
    expect(await run("select max(o['name']), count(distinct o['d']) from input")).toBe('1\t2\n');
  });
});

describe('dates in a JSON map', () => {
  const entries = Array.from({ length: 201 }, (_, i) => [`k${i}`, i === 0 ? '12/31/2025' : '01/02/2026'] as const);
  const row = { m: Object.fromEntries(entries), o: Object.fromEntries(entries.map(([key, d]) => [key, { d, n: 1 }])) };
  const run = async (sql: string): Promise<string> => String((await runSql(sql, { input: files('json', JSON.stringify(row)) })).bytes);

  test.each([
    "select greatest(m['k0'], m['k1']) from input",
    'from input order by m.k0',
    'select list_max(map_values(m)) from input',
    'select max(v) from (select unnest(map_values(m)) as v from input)',
    'select max(e.value) from (select unnest(map_entries(m)) as e from input)',
    "select max(o['k0'].d) from input",
  ])('are not ordered as text: %s', async (sql) => {
    await expect(run(sql)).rejects.toThrow('it is text here');
  });

  test('can be selected, converted, and left alone', async () => {
    const sql =
      "select any_value(m['k0']), max(strptime(m['k1'], '%m/%d/%Y'))::date, max(o['k0'].n), max(list_max(map_keys(m))) from input";
    expect(await run(sql)).toBe('12/31/2025\t2026-01-02\t1\tk99\n');
  });
});

describe("dates in an earlier task's table", () => {
  const rows = ['12/31/2025', '01/02/2026'].map((d) => ({ day: d, o: { d, n: 'x' }, days: [d], l: [{ e: d }] }));
  async function run(sql: string): Promise<string> {
    const { bytes } = await runSql('from input', { input: files('json', rows.map((row) => JSON.stringify(row)).join('\n')), to: 'table' });
    const table = await readDeclaredSchema('/in/0.parquet', bytes);
    const plan = { files: ['/in/0.parquet'], table, instances: [[[0, 0, 1]]] } as SplitsFile;
    return String((await runSql(sql, { input: files('parquet', bytes), plan })).bytes);
  }

  test.each([
    'select max(o.d) from input',
    'select max(l[1].e) from input',
    'select max(days[1]) from input',
    'select list(day order by day) from input',
    'select median(day) from input',
    'select min(x) from input, unnest(days) t(x)',
    'select max(a) from (select any_value(day) as a from input group by o)',
    'select max(b) from (select coalesce(a, day) as b from (select day, lag(day) over () as a from input))',
    'select max(val) from (unpivot (select day from input) on day into name k value val)',
  ])('are not ordered as text: %s', async (sql) => {
    await expect(run(sql)).rejects.toThrow('it is text here');
  });

  test('leave other keys and counts alone', async () => {
    expect(await run('select max(o.n), max(len(days)), len(list(day)), max(case when day is null then 0 else 1 end) from input')).toBe(
      'x\t1\t2\t1\n',
    );
  });

  test('get advice that fits a list', async () => {
    const message = await run('select list_max(days) from input').catch(String);
    const [, asDates, asText] = /To compare dates, write (.*?)(?: or .*)? for it. To compare its text, write (.*)/.exec(message)!;
    expect(await run(`select list_max(${asDates})::date, list_max(${asText}) from input limit 1`)).toBe('2025-12-31\t12/31/2025\n');
  });
});

test('dates are compared as dates after an unpivot', async () => {
  expect(await ask('select min(val) from (unpivot input on day into name k value val)', AMERICAN)).toBe('2025-12-25');
  expect(await ask('select max(value) from (unpivot input on columns(* exclude day))', AMBIGUOUS)).toBe('3');
});

test('a query that needs both the text and the dates is refused', async () => {
  await expect(ask("from input where day like '1/%' order by day", AMERICAN)).rejects.toThrow(/also uses it as text.*'%m\/%d\/%Y'/);
});

test('a date among other text makes no column of dates', async () => {
  expect(await ask('select max(day) from input', ['1/14/2026', 'call Ann', 'write to Bob'])).toBe('write to Bob');
});

test('generated dates, as locales write them, are sorted by their time', async () => {
  const random = seededRandom(RUN_SEED);
  const spellings: [locale: string, options: Intl.DateTimeFormatOptions][] = [
    ['en-US', {}],
    ['en-GB', {}],
    ['de', {}],
    ['nl', {}],
    ['en-US', { dateStyle: 'medium' }],
    ['en-US', { dateStyle: 'long' }],
    ['en-GB', { dateStyle: 'long' }],
    ['fr', { dateStyle: 'short', timeStyle: 'medium' }],
  ];
  for (let round = 0; round < seeds(64, spellings.length); round++) {
    const [locale, options] = spellings[round % spellings.length]!;
    const spelling = new Intl.DateTimeFormat(locale, { ...options, timeZone: 'UTC' });
    const days = new Set([...Array.from({ length: random.int(40) }, () => random.int(20_000)), 20]);
    const times = [...days].map((day) => day * 86_400_000 + random.int(86_400) * 1_000);
    const ids = times.map((_, i) => i + 1).sort((a, b) => times[a - 1]! - times[b - 1]!);
    const written = times.map((time) => spelling.format(time));
    expect(await ask('select id from input order by day', written, random.int(2) ? 'csv' : 'json'), written.join()).toBe(ids.join(' '));
  }
});
