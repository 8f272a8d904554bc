import { mkdtemp, realpath, rm, stat, utimes, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { runSql } from './run-sql.ts';

const TOTAL = 'city,n\nUlm,10\nBern,20\nTotal,30\n';
const UTF_16 = Buffer.from('\ufeffname,n\nNowak,1\nWałęcka,2\n', 'utf16le');
const FILES = {
  'little.csv': UTF_16,
  'big.csv': Buffer.from(UTF_16).swap16(),
  'unmarked.csv': UTF_16.subarray(2),
  'wide.csv': Buffer.from('\0\0\xfe\xff\0\0\0n\0\0\0\n', 'latin1'),
  'latin.csv': Buffer.from(TOTAL.replace('Ulm', 'Köln'), 'latin1'),
  'tot.csv': TOTAL,
  'tot.txt': TOTAL,
  'tot.csv.gz': gzipSync(TOTAL),
  'unread.csv': 'city,n\nUlm,10\ncity,n\nBern,20\n',
  'clean.csv': 'city,n\nUlm,10\nBern,20\nRome,30\n',
  'twice.csv': 'city,n\nUlm,10\ncity,n\nBern,20\n',
  'units.csv': 't,temp\ns,°C\n1,20.5\n2,21\n',
  'polish.csv': Buffer.from('name,n\nNowak,1\nWa\xb3\xeacka,2\n', 'latin1'),
  'days.csv': 'day,n\n12/01/2025,1\n01/02/2026,2\n',
  'versions.csv': 'v,n\n1.2.10,1\n1.10.11,2\n2.1.13,3\n',
  'short.csv': 'day,n\n14/01/26,1\n15/01/26,2\n',
  'short.json': '{"id":1,"d":"14-01-26"}',
  'sure.json': '{"id":1,"d":"14-01-2026","iso":"2026-01-14T10:00:00Z"}',
  'de.csv': 'id,d\n1,14.01.2026 09:30\n2,31.12.2025 10:00\n',
  'months.csv': 'id,d\n1,01/2026\n2,12/2025\n',
  'oracle.csv': 'id,d\n1,14-JAN-26\n2,31-DEC-25\n',
  'named.csv': 'id,d\n1,"Apr 14, 2026"\n2,"Dec 31, 2025"\n',
  'known.csv': 'id,d\n1,14/01/2026\n2,31/12/2025\n',
  'nested.json': '[{"id":1,"o":{"d":"14/01/2026"}},{"id":2,"o":{"d":"31/12/2025"}}]',
  'git.csv': 'id,d\n1,2025-12-31 09:00:00 +0000\n2,2025-12-31 10:00:00 +0200\n',
  'ragged.csv': 'city,n\nUlm,10\nBern\nRome,5\n',
};

const previousDirectory = process.cwd();
let workDirectory: string;

beforeAll(async () => {
  workDirectory = await realpath(await mkdtemp(join(tmpdir(), 'feitian-test-csv-')));
  for (const [name, content] of Object.entries(FILES)) await writeFile(join(workDirectory, name), content);
  process.chdir(workDirectory);
});

afterAll(async () => {
  process.chdir(previousDirectory);
  await rm(workDirectory, { recursive: true });
});

const warningsOf = async (sql: string): Promise<string[]> => (await runSql(sql, { workDirectory })).warnings;

test.each([
  "'tot.csv'",
  'tot.csv',
  "range(1), './tot.csv'",
  "'to*.csv'",
  "'tot.csv.gz'",
  "read_csv('tot.txt', header = true)",
  "read_csv(['tot.csv', 'tot.csv']) where city = 'Total'",
  "read_csv_auto('tot' || '.csv')",
  "(select Ulm + Bern + Total as n from (pivot 'tot.csv' on city using sum(n)))",
])('a total in %s is refused', async (table) => {
  await expect(runSql(`select sum(n) from ${table}`, { workDirectory })).rejects.toThrow(
    /row 4 of tot\.\S+ \("Total"\) looks like a total.*write read_csv\('tot\.\S+', keep_totals = false\)/,
  );
});

test.each([
  [false, '30\n'],
  [true, '60\n'],
])('keep_totals = %s decides about a total', async (keeps, sum) => {
  const { bytes, warnings } = await runSql(`select sum(n) from read_csv('tot.csv', keep_totals = ${keeps})`, { workDirectory });
  expect([String(bytes), warnings]).toEqual([sum, []]);
});

test.each([
  ['name', 'polish.csv', /polish\.csv, line 3 is not UTF-8 text.*write read_csv/, "encoding = 'windows-1250'", 'Wałęcka'],
  ['name', 'little.csv', "write read_csv('little.csv', encoding = 'utf-16le')", "encoding = 'utf-16le'", 'Wałęcka'],
  ['name', 'big.csv', "write read_csv('big.csv', encoding = 'utf-16be')", "encoding = 'utf-16be'", 'Wałęcka'],
  ['name', 'unmarked.csv', /unmarked\.csv, line 1 has a zero byte.*write read_csv/, "encoding = 'utf-16le'", 'Wałęcka'],
  ['v', 'versions.csv', /as a date.*types = \{'v': 'text'\}/, "types = {'v': 'text'}", '2.1.13'],
  ['day', 'short.csv', /its century/, "dateformat = '%d/%m/%y'", '2026-01-15'],
  ['day', 'days.csv', /whether the day or the month comes first/, "dateformat = '%m/%d/%Y'", '2026-01-02'],
])('the column %s of %s is refused, until the call has an option', async (column, path, message, option, value) => {
  await expect(runSql(`select max(${column}) from '${path}'`, { workDirectory })).rejects.toThrow(message);
  const { bytes } = await runSql(`select max(${column}) from read_csv('${path}', ${option})`, { workDirectory });
  expect(String(bytes)).toBe(`${value}\n`);
});

test.each([
  ["read_csv('polish.csv', all_varchar = true)", 'polish.csv, line 3 is not UTF-8 text'],
  ["read_csv('polish.csv', encoding := 'UTF-8')", 'polish.csv, line 3 is not UTF-8 text'],
  ["(pivot 'polish.csv' on name using sum(n))", 'polish.csv, line 3 is not UTF-8 text'],
  ["read_csv(['polish.csv'], encoding = 'windows-1250')", "as in read_csv('polish.csv', encoding = 'windows-1250')"],
  ["read_csv('big.csv', encoding = 'utf-16')", "write read_csv('big.csv', encoding = 'utf-16be')"],
  ["'wide.csv'", 'wide.csv is UTF-32'],
  ["read_csv('latin.csv', encoding = 'latin-1')", 'row 4 of latin.csv ("Total") looks like a total'],
  ["read_csv('days.csv', encoding = 'utf-8')", 'whether the day or the month comes first'],
])('%s is refused with its cause', async (table, message) => {
  await expect(runSql(`from ${table}`, { workDirectory })).rejects.toThrow(message);
});

test.each([
  ["read_csv('little.csv', encoding = 'utf-16', sample_size = 5)", 'Wałęcka'],
  ["read_csv('polish.csv', ignore_errors = true)", 'Nowak'],
])('DuckDB reads %s', async (table, name) => {
  expect(String((await runSql(`select max(name) from ${table}`, { workDirectory })).bytes)).toBe(`${name}\n`);
});

test('DuckDB guesses no dates in JSON', async () => {
  const ask = async (sql: string): Promise<string> => String((await runSql(sql, { workDirectory })).bytes);
  const message = await ask("from 'short.json'").catch(String);
  expect(message).toContain('would guess which date "14-01-26"');
  expect(await ask(`select d from ${/read_json\([^)]*%d-%m-%y'\)/.exec(message)}`)).toBe('2026-01-14\n');
  expect(await ask("select id from 'short.json'")).toBe('1\n');
  expect(await ask("select d, iso::date from 'sure.json'")).toBe('2026-01-14\t2026-01-14\n');
});

test('dates with two readings are refused in a pivot', async () => {
  await expect(runSql("pivot 'days.csv' on n > 0 using max(day)", { workDirectory })).rejects.toThrow('whether the day or the month');
});

test.each([
  ['d', "'de.csv'"],
  ['d', "read_csv('months.csv', header = true)"],
  ['d', 'oracle.csv'],
  ['d', "'named.csv'"],
  ['o.d', "'nested.json'"],
])('%s of %s is not ordered as text, and the advice works', async (value, table) => {
  const latest = (key: string) => runSql(`select arg_max(id, ${key}) from ${table}`, { workDirectory });
  const message = String(await latest(value).catch(String));
  const [, conversion] = /it is text here. To compare dates, write (.*) for it/.exec(message)!;
  expect(String((await latest(conversion!)).bytes)).toBe('1\n');
});

test.each([
  "select arg_max(id, d) from 'known.csv'",
  "select arg_max(id, d) from 'git.csv'",
  "select id from (from 'de.csv' order by 1 limit 1)",
  "select min(id) from 'months.csv' group by d order by 1 limit 1",
  "select arg_min(id, d) from read_csv('de.csv', types = {'d': 'text'})",
])('%s is not refused', async (sql) => {
  expect(String((await runSql(sql, { workDirectory })).bytes)).toBe('1\n');
});

test('a join of many files asks for the memory that their buffers need', async () => {
  const sql = `select count(*) from ${['de', 'months', 'oracle', 'named', 'known'].map((name) => `'${name}.csv'`).join(', ')}`;
  await expect(runSql(sql, { workDirectory })).rejects.toMatchObject({ code: 'ProgramFailed', details: { isOutOfMemory: true } });
  expect(String((await runSql(sql, { workDirectory, memoryMiB: 512 })).bytes)).toBe('32\n');
});

test('a second header and units get warnings that name no option', async () => {
  expect(await warningsOf("from 'twice.csv'")).toEqual([expect.stringMatching(/^row 3 of twice\.csv looks like a second header/)]);
  expect(await warningsOf("from 'units.csv'")).toEqual([expect.stringMatching(/^row 2 of units\.csv looks like units.*of one row$/)]);
});

test.each([
  "from 'clean.csv'",
  "select 'tot.csv' as name where name is distinct from 'tot.csv'",
  "from read_csv('units.csv', skip = 2, header = false)",
  "from read_csv('units.csv', SKIP := 2, header := false)",
])('%s gets no warning', async (sql) => {
  expect(await warningsOf(sql)).toEqual([]);
});

test('a file that the detection refuses is read, and hides no warning about another', async () => {
  expect(await warningsOf("from read_csv(['ragged.csv', 'twice.csv'], null_padding = true)")).toEqual([
    expect.stringContaining('twice.csv'),
  ]);
});

test.runIf(process.platform === 'linux')('a file that only the detection reads does not count as read', async () => {
  await utimes('unread.csv', 0, new Date());
  expect(await warningsOf("with unused as (from 'unread.csv') select 1")).toHaveLength(1);
  expect((await stat('unread.csv')).atimeMs).toBe(0);
});
