import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { newId } from '../../../../services/base/ids.ts';
import { askIn, type EngineUnderTest, ROOT, startEngine } from './engine-under-test.ts';

let odps: EngineUnderTest;
beforeAll(async () => {
  odps = await startEngine();
});
afterAll(() => odps?.stop());

/** @returns the path of all of them, in quotes */
async function saved(...contents: (string | Buffer)[]): Promise<string> {
  const directory = `/${newId('csv')}`;
  for (const [i, content] of contents.entries()) await odps.pangu.writeFile(`${directory}/${i}.csv`, content, { parents: true });
  return `'pangu://test${directory}'`;
}

async function ask(sql: string): Promise<{ rows: string[]; notes: string }> {
  const session = await odps.engine.open(ROOT);
  const answer = await (await session.prepare(sql)).run([], new AbortController().signal);
  const rows: string[] = [];
  for await (const portion of answer.rows) rows.push(...portion.map((row) => row.map(String).join('|')));
  await session.close();
  return { rows, notes: (answer.notes ?? []).join('\n') };
}

const CITIES = 'city;price\r\nKöln;5 €\r\n';
const utf16 = Buffer.from(`\ufeff${CITIES}`, 'utf16le');
const western = Buffer.from(CITIES.replace('€', '\x80'), 'latin1');

test.each([
  ['UTF-16', utf16],
  ['UTF-16 without a byte-order mark', utf16.subarray(2)],
  ['big-endian UTF-16', Buffer.from(utf16).swap16()],
  ['packed UTF-16', gzipSync(utf16)],
])('%s is read', async (_, content) => {
  expect(await ask(`from ${await saved(content)}`)).toEqual({ rows: ['Köln|5 €'], notes: '' });
});

test('UTF-16 that was cut off is refused', async () => {
  await expect(ask(`from ${await saved(utf16.subarray(0, -1))}`)).rejects.toThrow(/is damaged/);
});

test('Latin-1 is guessed for each file, and the guess is said', async () => {
  const { rows, notes } = await ask(`from ${await saved(CITIES, western)}`);
  expect(rows).toEqual(['Köln|5 €', 'Köln|5 €']);
  expect(notes).toMatch(/1\.csv: not UTF-8, so read as Windows-1252.*read_csv\('…', encoding/);
});

test('another encoding must be named', async () => {
  const path = await saved(Buffer.from('id,city\n1,\xb1\xb1\xbe\xa9\n', 'latin1'));
  await expect(ask(`from ${path}`)).rejects.toThrow(/is not UTF-8 text.*read_csv/);
  expect((await ask(`from read_csv(${path}, encoding = 'gb18030')`)).rows).toEqual(['1|北京']);
});

test('an empty file is a table without rows', async () => {
  expect(await ask(`select count(*), sum(amount) from ${await saved('')}`)).toEqual({
    rows: ['0|null'],
    notes: expect.stringMatching(/is empty$/),
  });
});

const GERMAN = 'day;amount;pieces;zip\n01.02.2024;1.234,5;1.000;01067\n13.02.2024;-7;2.500;80331\n';
const SPELLING = "dateformat = '%d.%m.%Y', decimal_separator = ',', thousands = '.'";

test('dates and numbers are read in the spelling that the query names', async () => {
  const { rows, notes } = await ask(`from read_csv(${await saved(GERMAN)}, ${SPELLING})`);
  expect(rows).toEqual(['2024-02-01|1234.5|1000|01067', '2024-02-13|-7|2500|80331']);
  expect(notes).toBe('read in the given spelling: day DATE, amount DOUBLE, pieces DOUBLE');
});

test('a view fixes the types of a file', async () => {
  await ask(
    `create view fixed as from read_csv(${await saved(GERMAN)}, ${SPELLING}, types = {'amount': 'decimal(9,2)', pieces: 'integer'})`,
  );
  expect((await ask('select sum(amount), sum(pieces) from fixed')).rows).toEqual(['1227.50|3500']);
});

test.each([
  ['n\n1,5\n1.23\n', "delim = ';', thousands = '.'", 'column n: 1.23 is no DOUBLE'],
  ['n\n1,5\n', "delim = ';', decimal_separator = ',', types = {'n': 'integer'}", 'column n: 1,5 is no integer'],
  ['n\n01/02/2024\n02/13/2024\n', "dateformat = '%d/%m/%Y'", 'column n: 02/13/2024 is no date in the format %d/%m/%Y'],
  ['n\n7.5\n', "types = {'n': 'integer'}", 'column n: 7.5 is no integer'],
  ['n\n9,007,199,254,740,993\n', "delim = ';', thousands = ','", 'with at most 15 digits'],
  ['n\n1\n', 'skip = 1', 'there is no option skip'],
  ['n\n1\n', "delim = 'ab'", 'the option delimiter must be one character'],
  ['n\n1\n', "types = {'n': 'int) from secret --'}", 'the option types must be a type'],
])('%j with %s is refused', async (content, options, message) => {
  await expect(ask(`select n from read_csv(${await saved(content)}, ${options})`)).rejects.toThrow(message);
});

test('points are no decimals where the decimal separator is a comma', async () => {
  expect((await ask(`from read_csv(${await saved('a;b\n1,5;1.000\n')}, decimal_separator = ',')`)).rows).toEqual(['1.5|1.000']);
  await expect(ask(`select sum(b) from read_csv(${await saved('a;b\n1,5;1.000\n')}, decimal_separator = ',')`)).rejects.toThrow(
    'sum(VARCHAR)',
  );
});

test('a file that is wrongly said to be UTF-8 loses no letters', async () => {
  expect((await ask(`from read_csv(${await saved(western)}, encoding = 'utf-8')`)).rows).toEqual(['Köln|5 €']);
});

test('copy keeps long numbers with separators exact', async () => {
  await ask('create table exact (n bigint)');
  await ask(`copy exact from ${await saved('n\n9,007,199,254,740,993\n')} (delim ';', thousands ',')`);
  expect((await ask('from exact')).rows).toEqual(['9007199254740993']);
  await ask('create table amounts (id int, amount decimal(20, 2))');
  await ask(`copy amounts from ${await saved('id;amount\n1;12345678901234567,89\n2;99999999999999,99\n')} (decimal_separator ',')`);
  expect((await ask('select amount::text from amounts order by id')).rows).toEqual(['12345678901234567.89', '99999999999999.99']);
});

test('one query can read a file in two ways', async () => {
  const path = await saved('Anna\nPaul\n');
  const count = (header: boolean) => `(select count(*) from read_csv(${path}, header = ${header}))`;
  expect((await ask(`select ${count(true)}, ${count(false)}`)).rows).toEqual(['1|2']);
  expect((await ask(`from ${path}`)).notes).toMatch(/if it is one, write read_csv\('…', header = true\)$/);
});

test('a function reads only paths of the cluster that the user may read', async () => {
  const session = await odps.engine.open({ name: 'ann', capabilities: [] });
  await expect(askIn(session, `from read_csv(${await saved('a\n1\n')})`)).rejects.toMatchObject({ code: 'PermissionDenied' });
  await expect(askIn(session, "from read_csv('/etc/passwd')")).rejects.toMatchObject({ code: 'UnknownTable' });
  for (const sql of ["from read_csv('pangu://test/a' || '/b')", "from main.read_csv(['/etc/passwd'])", "from read_text('/etc/passwd')"])
    await expect(askIn(session, sql)).rejects.toMatchObject({ code: 'InvalidSql' });
  await session.close();
});

test('copy takes the same options, and leaves text as it is written', async () => {
  await ask('create table imported (day date, amount decimal(9, 2), pieces text, zip text)');
  await ask(`copy imported from ${await saved(GERMAN)} with (format csv, dateformat '%d.%m.%Y', decimal_separator ',', thousands '.')`);
  await ask(`copy imported (pieces) from ${await saved('n\n122881\n1.5\n')}`);
  // Only a header, and nothing at all.
  await ask(`copy imported from ${await saved('day,amount,pieces,zip\n')}`);
  await ask(`copy imported from ${await saved('')}`);
  expect((await ask('select day, amount, pieces from imported')).rows).toEqual([
    '2024-02-01|1234.50|1.000',
    '2024-02-13|-7.00|2.500',
    'null|null|122881',
    'null|null|1.5',
  ]);
});
