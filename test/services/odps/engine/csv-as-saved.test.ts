import { gzipSync } from 'node:zlib';
import { DuckDBInstance } from '@duckdb/node-api';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { newId } from '../../../../services/base/ids.ts';
import { sqlName } from '../../../../services/datasets/core/sql-name.ts';
import { seededRandom } from '../../../helpers/seeded-random.ts';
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
  ['big-endian UTF-16', Buffer.from(utf16).swap16()],
  ['packed UTF-16', gzipSync(utf16)],
])('%s is read', async (_, content) => {
  expect(await ask(`from ${await saved(content)}`)).toEqual({ rows: ['Köln|5 €'], notes: '' });
});

test('UTF-16 that was cut off is refused', async () => {
  await expect(ask(`from ${await saved(utf16.subarray(0, -1))}`)).rejects.toThrow(/line 2 is not UTF-16LE text.*is damaged/);
});

test('UTF-16 without its mark needs its name', async () => {
  const path = await saved(utf16.subarray(2));
  await expect(ask(`from ${path}`)).rejects.toThrow(/line 1 has a zero byte.*utf-16le.*read_csv/);
  expect((await ask(`from read_csv(${path}, encoding = 'utf-16le')`)).rows).toEqual(['Köln|5 €']);
});

test('no encoding is guessed, and a byte-order mark counts before the option', async () => {
  const path = await saved(`\ufeff${CITIES}`, western, utf16);
  await expect(ask(`from ${path}`)).rejects.toThrow(/1\.csv, line 2 is not UTF-8 text.*, write read_csv\('…', encoding/);
  expect(await ask(`from read_csv(${path}, encoding = 'windows-1252')`)).toEqual({ rows: Array(3).fill('Köln|5 €'), notes: '' });
});

test.each([
  ['utf-8', 'a\n\xf6\n', 'line 2 is not UTF-8 text'],
  ['gbk', 'id,name\n1,\xc0\xee\n2,\xd5\xc5\xc8\n', 'line 3 is not GBK text'],
  ['gbk', 'id,name\n1,\xd5\xc5\xc8', 'line 2 is not GBK text'],
  ['klingon', 'a\n1\n', 'InvalidSql: there is no encoding "klingon"'],
  ['utf-8', '\xff\xfe\0\0a\0\0\0', 'is UTF-32'],
])('text that is not %s is refused', async (encoding, bytes, message) => {
  await expect(ask(`from read_csv(${await saved(Buffer.from(bytes, 'latin1'))}, encoding = '${encoding}')`)).rejects.toThrow(message);
});

test('JSON has the same rules', async () => {
  const path = await saved(Buffer.from('{"name": "Nowak"}\n{"name": "Wa\xb3\xeacka"}\n', 'latin1'));
  await expect(ask(`from read_json(${path})`)).rejects.toThrow(/line 2 is not UTF-8 text.*read_json/);
  expect((await ask(`from read_json(${path}, encoding = 'windows-1250')`)).rows).toEqual(['Nowak', 'Wałęcka']);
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

describe('regional numbers', () => {
  test.each(['de-DE', 'fr-FR', 'pl-PL', 'de-CH', 'en-US'])(
    'of %s give the results of plain numbers, and come back as written',
    async (locale) => {
      const random = seededRandom(locale.charCodeAt(3));
      const amounts = Array.from({ length: 200 }, () => Math.round((random.next() - 0.3) * 10 ** (2 + random.next() * 9)) / 100 || 1);
      const spelled = amounts.map((amount) => amount.toLocaleString(locale, { minimumFractionDigits: 2 }));
      const fileOf = (values: string[]) => saved(`id;amount\n${values.map((value, i) => `${i};${value}\n`).join('')}`);
      const [plain, regional] = [await fileOf(amounts.map((amount) => amount.toFixed(2))), await fileOf(spelled)];
      for (const query of [
        'select sum(amount), min(amount), count(*) filter (amount > 1000) from ?',
        'select id from ? order by amount desc, id',
        'select id, rank() over (order by amount) from ? order by id',
        'from ? order by 2, 1',
        'with x as (select amount as a from ?) select max(a) from x',
        "select arg_max(id, amount), max(try_cast(amount as double)), count(*) filter (amount > '100') from ?",
        'select id % 3, max(amount) from ? group by 1 order by 2',
        'select amount::double from ? where id = 7',
        'select max(b) from (from ?) t(a, b)',
      ])
        expect((await ask(query.replace('?', regional))).rows).toEqual((await ask(query.replace('?', plain))).rows);
      expect((await ask(`select amount from ${regional} order by id`)).rows).toEqual(spelled);
      expect((await ask(`select amount from ${regional} where amount = '${spelled[0]!.replaceAll("'", "''")}'`)).rows[0]).toBe(spelled[0]);
    },
  );

  const STOCK = 'amount;weight;pieces;size\n1.234,5;1,250;1.000;1.5\n5;2,500;2.500;1.50\n1.000;3;7;2\n';

  test('show what the ambiguous commas of another column mean', async () => {
    expect((await ask(`select sum(amount), sum(weight) from ${await saved(STOCK)}`)).rows).toEqual(['2239.5|6.750']);
    expect((await ask(`select amount, pieces from ${await saved(STOCK)}`)).rows).toEqual(['1.234,5|1.000', '5|2.500', '1.000|7']);
  });

  const PRICES = 'city;amount\nParis;1.234,50\nRome;999,00\nBern;1.000\nKiev;\n';
  const CONVERTED = "replace(replace(amount::text, '.', ''), ',', '.')::double";

  test.each([
    [`select sum(${CONVERTED}) from ? where amount <> ''`, ['3233.5']],
    [`with c as (select ${CONVERTED} as amount from ?) select max(amount) from c`, ['1234.5']],
    [`select amount, ${CONVERTED} as n from ? order by n desc limit 1`, ['1.234,50|1234.5']],
    ["select city, count(amount) from ? where amount like '%,5_' group by 1", ['Paris|1']],
    ["select city from ? where amount = '1.000'", ['Bern']],
    ["select city from ? where amount = '1000'", ['Bern']],
    ["select amount from ? where city = 'Bern' order by city limit 1", ['1.000']],
  ])('are text or numbers, as the query means them: %s', async (query, rows) => {
    expect((await ask(query.replace('?', await saved(PRICES)))).rows).toEqual(rows);
  });

  test.each([
    "select amount::double from ? where city = 'Bern' and amount <> ''",
    "select arg_max(city, amount) from ? where amount <> ''",
    "from ? where amount <> '' order by 2",
    'select amount as a from ? where length(amount) > 1 order by a',
    "select trim(amount)::double from ? where city = 'Bern'",
    "select try_cast(nullif(amount, '') as double) from ?",
  ])('are refused as both text and numbers: %s', async (query) => {
    await expect(ask(query.replace('?', await saved(PRICES)))).rejects.toThrow('uses it both as text and as numbers');
  });

  test('are not inserted as text into a column of numbers', async () => {
    const path = await saved('id;amount\n1;1.234,5\n2;1.000\n');
    await ask('create table paid (id int, amount double)');
    const { details } = await ask(`insert into paid from ${path} where id = 2`).catch((error) => error);
    await ask(`insert into paid select id, ${/Select (.*), or/.exec(details.hint)![1]} from ${path} where id = 2`);
    expect((await ask('from paid')).rows).toEqual(['2|1000']);
  });

  test('are not guessed where files are written in different ways', async () => {
    await expect(ask(`select sum(n) from ${await saved('id;n\n1;1,5\n', 'id,n\n2,1.250\n')}`)).rejects.toThrow(
      /n is text because of "1,5"/,
    );
  });

  test('are read by copy, and for a given type', async () => {
    const path = await saved('id;amount\n1;1.234,50\n2;7\n');
    await ask('create table booked (id int, amount decimal(9, 2))');
    await ask(`copy booked from ${path}`);
    await ask('create table measured (id int, amount double)');
    await ask(`copy measured from ${path}`);
    expect((await ask('select sum(amount) from measured')).rows).toEqual(['1241.5']);
    expect((await ask('select sum(amount) from booked')).rows).toEqual(['1241.50']);
    expect((await ask(`select amount from read_csv(${path}, types = {'amount': 'double'})`)).rows).toEqual(['1234.5', '7']);
  });
});

describe('each piece of advice can be run', () => {
  const NAMES = ['amount', 'order', 'net $& "price"'];
  const adviceIn = (text: string): string[] => /write (.*?)(\. No function|$)/m.exec(text)![1]!.split(' or ');

  test.each<[string[], string[]]>([
    [['1.5', '1.50'], ['1.5 1.5']],
    [['1234567890123456789', '1.5'], ['1234567890123456789.000000000 1.500000000']],
    [['2026-01-15T10:00:00'], ['2026-01-15 10:00:00']],
    [['2026-01-15T10:00:00+02:00'], ['2026-01-15 08:00:00+00']],
    [['01/02/2026'], ['2026-02-01 00:00:00', '2026-01-02 00:00:00']],
    [['1/15/26 09:30:05'], ['2026-01-15 09:30:05']],
    [['1,234'], ['1.234', '1234.0']],
    [['1,5', '2.5'], ['1.5 2.5']],
    [['1,234,567.5', '1e3'], ['1234567.5 1000.0']],
    [['-1.234.567,5', '2.5', '1 000,25'], ['-1234567.5 2.5 1000.25']],
    [['5', 'N/A '], ['5.0 null']],
    [['2026-01-15', '?'], ['2026-01-15 00:00:00 null']],
  ])('for %j', async (values, results) => {
    for (const name of NAMES) {
      const path = await saved(`id\t"${name.replaceAll('"', '""')}"\n${values.map((value, i) => `${i}\t${value}\n`).join('')}`);
      const run = async (way: string) => (await ask(`select (${way})::text from ${path} order by id`)).rows.join(' ');
      expect(await Promise.all(adviceIn((await ask(`from ${path}`)).notes).map(run))).toEqual(results);
    }
  });

  test('for points that may separate thousands', async () => {
    const path = await saved('price;pieces\n1,5;1.000\n2;2.500\n');
    const note = (await ask(`from ${path}`)).notes.split('\n').find((each) => each.startsWith('pieces'))!;
    await expect(ask(`select sum(pieces) from ${path}`)).rejects.toThrow(/pieces is text because of its dots.*write replace/);
    const sums = await Promise.all(adviceIn(note).map((way) => ask(`select sum(${way}) from ${path}`)));
    expect(sums.map(({ rows }) => rows)).toEqual([['3500'], ['3.5']]);
  });

  test.each([
    ['id;pieces\n1;1.000\n', ['1|1000']],
    ['Anna\nPaul\n', ['Paul']],
    ['Ann,,\nBob,,\nCy,open,note\nDi,8,1\n', ['Ann|null|null', 'Bob|null|null', 'Cy|open|note', 'Di|8|1']],
  ])('with the options for %j', async (content, rows) => {
    const path = await saved(content);
    const [way] = adviceIn((await ask(`from ${path}`)).notes);
    expect((await ask(`from ${way!.replace("'…'", path)}`)).rows).toEqual(rows);
  });

  test.each([
    ['5', 'n/a', '5'],
    ['5', '1,234', '6.234'],
  ])('in the error of a sum over %s and %s, which begins with its cause', async (first, second, sum) => {
    const path = await saved(`city;amount\nUlm;${first}\nUlm;${second}\n`);
    const { reason, details } = await ask(`select city, sum(amount) from ${path} group by city`).catch((error) => error);
    expect([reason, details.hint]).toEqual([expect.stringMatching(`^amount is text because of "${second}"`), undefined]);
    expect((await ask(`select sum(${adviceIn(reason)[0]}) from ${path}`)).rows).toEqual([sum]);
  });

  test('whatever keyword names the column', async () => {
    const duckDb = await DuckDBInstance.create();
    const keywords = (await (await duckDb.connect()).runAndReadAll('select keyword_name from duckdb_keywords()')).getRows().map(String);
    duckDb.closeSync();
    const row = keywords.map((name) => `1 as "${name}"`).join(', ');
    expect(
      (await ask(`select list_sum([${keywords.map((name) => `${sqlName(name)}::int`).join(', ')}]) from (select ${row})`)).rows,
    ).toEqual([`${keywords.length}`]);
  });
});

test('another type error lists only a few functions', async () => {
  const { details } = await ask('select 1 + [2]').catch((error) => error);
  expect(details.hint).toMatch(/^Candidate functions:[^\t]{1,200}…$/);
});

test('a row of only separators is a blank line, unlike one of empty texts in quotes', async () => {
  expect(await ask(`select count(*) from ${await saved('id;city\r\n;\r\n1;Ulm\r\n ; \r\n"";""\r\n;;;\r\n;')}`)).toEqual({
    rows: ['2'],
    notes: expect.stringMatching(/^rows of only separators in .* are left out/),
  });
});

test('a column that gets another name is named in a note', async () => {
  await odps.pangu.writeFile('/users.jsonl', '{"userId": 1, "userID": 2}\n');
  for (const path of [await saved('userId,userID\n1,2\n'), "'pangu://test/users.jsonl'"])
    expect(await ask(`select userID_1 from ${path}`)).toEqual({
      rows: ['2'],
      notes: expect.stringMatching(/^userID has become userID_1: /),
    });
});

test('times with two offsets are ordered by their time', async () => {
  const table = await saved('id,d\n1,2025-10-26T02:30:00+02:00\n', 'id,d\n2,2025-10-26T02:10:00+01:00\n');
  expect((await ask(`select arg_max(id, d), max(d) from ${table}`)).rows).toEqual(['2|2025-10-26T02:10:00+01:00']);
  expect((await ask(`select id from ${table} where d > '2025-10-26 01:00:00+00'`)).rows).toEqual(['2']);
});

test('a column that is given the type text is ordered as text', async () => {
  const table = await saved('id,d\n1,12/2025\n2,01/2026\n');
  expect((await ask(`select d[4:] from read_csv(${table}, types = {'d': 'text'}) order by d`)).rows).toEqual(['2026', '2025']);
});

describe('dates that a new table has taken as text', () => {
  async function tableOf(...days: string[]): Promise<string> {
    const table = newId('t').replace(/\W/g, '_');
    await ask(`create table ${table} as from ${await saved(['id,day', ...days.map((day, i) => `${i + 1},${day}`)].join('\n'))}`);
    return table;
  }

  test('are not ordered, until the column is converted', async () => {
    const table = await tableOf('12/31/2025', '01/02/2026');
    await expect(ask(`select max(day) from ${table}`)).rejects.toThrow(/it is text here.*strptime\(day, '%m\/%d\/%Y'\)/);
    await expect(ask(`delete from ${table} where day < '06/01/2026'`)).rejects.toThrow('it is text here');
    expect((await ask(`from ${table} order by 1`)).rows).toEqual(['1|12/31/2025', '2|01/02/2026']);
    await ask(`alter table ${table} alter day type date using strptime(day, '%m/%d/%Y')`);
    expect((await ask(`select max(day) from ${table}`)).rows).toEqual(['2026-01-02']);
  });

  test('are ordered once the column has other text', async () => {
    const table = await tableOf('12/31/2025', '01/02/2026');
    await ask(`update ${table} set day = strftime(strptime(day, '%m/%d/%Y'), '%Y-%m-%d')`);
    expect((await ask(`select max(day) from ${table}`)).rows).toEqual(['2026-01-02']);
  });

  test('are ordered by their time if they are ISO times with offsets', async () => {
    const table = await tableOf('2025-10-26T02:30:00+02:00');
    await ask(`insert into ${table} values (2, '2025-10-26T02:10:00+01:00')`);
    expect((await ask(`select id from ${table} order by day desc`)).rows).toEqual(['2', '1']);
  });

  test('are not ordered below a key, or in a table that began without rows', async () => {
    const rows = [1, 2].map((id) => ({ id, o: { d: `1/${12 + id}/2026`, ts: `2025-10-26T02:${id === 1 ? '30:00+02' : '10:00+01'}:00` } }));
    await odps.pangu.writeFile('/nested.json', rows.map((row) => JSON.stringify(row)).join('\n'));
    await ask("create table nested as select id, o as p from 'pangu://test/nested.json'");
    await expect(ask('select max(p.d) from nested')).rejects.toThrow('it is text here');
    expect((await ask('select id from nested order by p.ts')).rows).toEqual(['1', '2']);

    const path = await saved('id,day\n1,12/31/2025\n');
    await ask(`create table later as from ${path} limit 0`);
    await ask(`insert into later from ${path}`);
    await expect(ask('select max(day) from later')).rejects.toThrow('it is text here');
  });

  test('match the text of their file, and get no second spelling from it', async () => {
    const table = await tableOf('12/31/2025', '1/2/2026');
    const path = await saved('id,day\n3,12/31/2025\n4,1/3/2026\n');
    expect((await ask(`select b.id from ${table} a join ${path} b on a.day = b.day`)).rows).toEqual(['3']);
    expect((await ask(`select id from ${table} where day in (select day from ${path})`)).rows).toEqual(['1']);
    const insert = `insert into ${table} from ${path} where day >= '2026-01-01'`;
    const message = await ask(insert).then(String, String);
    expect(message).toContain('would spell them in another way');
    await ask(/run: (.*)/.exec(message)![1]!);
    await ask(insert);
    expect((await ask(`select day from ${table} order by day`)).rows).toEqual(['2025-12-31', '2026-01-02', '2026-01-03']);
  });

  test('get no second spelling from an update or a merge', async () => {
    const table = await tableOf('12/31/2025', '1/2/2026');
    for (const sql of [
      `update ${table} set day = date '2026-01-03' where id = 1`,
      `merge into ${table} t using (select 1 as id, date '2026-01-03' as day) s on t.id = s.id when matched then update set day = s.day`,
    ])
      await expect(ask(sql), sql).rejects.toThrow('would spell them in another way');
    await ask(`update ${table} set day = '1/3/2026' where id = 1`);
    expect((await ask(`from ${table} order by id`)).rows).toEqual(['1|1/3/2026', '2|1/2/2026']);
  });

  test('do not keep another column of the same name from being ordered', async () => {
    const table = await tableOf('12/31/2025', '01/02/2026');
    await ask(`create table converted as select id, strptime(day, '%m/%d/%Y')::date as day from ${table}`);
    for (const sql of [
      `select id from converted where id in (select id from ${table}) order by day desc`,
      `select a.id from ${table} a join converted c on a.id = c.id order by c.day desc`,
      `select id as day from ${table} order by day desc`,
    ])
      expect((await ask(sql)).rows, sql).toEqual(['2', '1']);
    for (const sql of [
      `select a.id from ${table} a join converted c on a.id = c.id order by a.day`,
      `with converted as (from ${table}) select max(day) from converted`,
      `select (select max(id) from range(3) r(id) where day > '1') from ${table}`,
    ])
      await expect(ask(sql), sql).rejects.toThrow('it is text here');
  });

  test('sort as text once that is their declared type', async () => {
    const table = await tableOf('12/31/2025', '01/02/2026');
    await ask(`alter table ${table} alter day type text`);
    await ask(`create table typed as from read_csv(${await saved('id,day\n1,12/31/2025\n2,01/02/2026\n')}, types = {'day': 'text'})`);
    for (const name of [table, 'typed']) expect((await ask(`select max(day) from ${name}`)).rows).toEqual(['12/31/2025']);
  });

  test('differ from a column that is declared as text', async () => {
    await ask('create table declared (day text)');
    await ask("insert into declared values ('12/31/2025'), ('01/02/2026')");
    expect((await ask('select max(day) from declared')).rows).toEqual(['12/31/2025']);
  });
});
