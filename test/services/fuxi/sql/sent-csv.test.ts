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

test('dates with two readings are refused in a pivot', async () => {
  await expect(runSql("pivot 'days.csv' on n > 0 using max(day)", { workDirectory })).rejects.toThrow('whether the day or the month');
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
