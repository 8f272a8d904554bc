import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { describe, expect, test } from 'vitest';
import type { SplitsFile } from '../../../../services/datasets/contract.ts';
import { parseJob } from '../../../../services/fuxi/core/document/document.ts';
import { sqlProblems } from '../../../../services/fuxi/sql/check-job.ts';
import { findSentArchives } from '../../../../services/odps/core/sent-archives.ts';
import { seededRandom } from '../../../helpers/seeded-random.ts';
import { files, runSql, type SqlOptions, shuffled } from './run-sql.ts';

const textOf = async (sql: string, options?: SqlOptions): Promise<string> => String((await runSql(sql, options)).bytes);
const rowsOf = async (input: SqlOptions['input']): Promise<unknown[]> =>
  (await textOf('from input', { input, to: 'json' }))
    .split('\n')
    .filter(Boolean)
    .map((row) => JSON.parse(row));

describe('the input', () => {
  test('lines are as they stand in the file', async () => {
    const input = files(
      'lines',
      '\uFEFFone\n\n"two, \ttabs\r\n',
      'a\rb\n\0',
      Buffer.from('\uFEFFMüller\nKöln', 'utf16le'),
      `${'ü'.repeat(300)}`,
    );
    const rows = ['one', '', '"two, \ttabs', 'a\rb', '\0', 'Müller', 'Köln', 'ü'.repeat(300)];
    expect(await rowsOf(input)).toEqual(rows.map((line) => ({ line })));
    expect(await textOf('select count(*) from input', { input: files('lines') })).toBe('0\n');
  });

  test('lines are the same, however the file comes in blocks', async () => {
    const random = seededRandom(7);
    const parts = ['a', ' ', '\n', '\r\n', '\r', 'ü', '\0'];
    const contents = Array.from({ length: 20 }, () =>
      Buffer.concat(
        Array.from({ length: 40 }, (_, i) => {
          // A zero byte in the first line is refused.
          if (i === 0) return Buffer.from('\n');
          const part = Buffer.from(parts[random.int(parts.length)]!);
          return random.next() < 0.02 ? Buffer.alloc(100_000, part) : part;
        }),
      ),
    );
    const blocks = contents.flatMap((content, file) => {
      const cuts = [0, ...Array.from({ length: 5 }, () => random.int(content.length)), content.length].sort((a, b) => a - b);
      return cuts.slice(1).map((end, i) => ({ block: content, start: cuts[i]!, end, first: i === 0, path: `/in/${file}` }));
    });
    const expected = contents.flatMap((content) => {
      const lines = content.toString('latin1').split('\n');
      if (lines.at(-1) === '') lines.pop();
      return lines.map((line) => Buffer.from(line.replace(/\r$/, ''), 'latin1').toString());
    });
    const input = { kind: 'files', format: { kind: 'lines' }, pieces: Readable.from(blocks) } as const;
    const { bytes, recordsIn } = await runSql('from input', { input, to: 'json' });
    expect(
      String(bytes)
        .split('\n')
        .filter(Boolean)
        .map((row) => JSON.parse(row).line),
    ).toEqual(expected);
    expect(recordsIn).toBe(expected.length);
  });

  test('of a shuffle is keys and values', async () => {
    const input = shuffled(['a', '1'], ['a\tb', 'x\ny'], ['', '']);
    expect(await rowsOf(input)).toEqual([
      { key: 'a', value: '1' },
      { key: 'a\tb', value: 'x\ny' },
      { key: '', value: '' },
    ]);
  });

  const cities = [
    { id: '01', city: 'Bern\nWest', amount: 1.5 },
    { id: '02', city: 'Ulm', amount: 20 },
  ];
  test.each<[string, string]>([
    ['with commas', 'id,city,amount\n01,"Bern\nWest",1.5\n02,Ulm,20\n'],
    ['as Excel saves it', '\uFEFFid;city;amount\r\n01;"Bern\nWest";1.5\r\n02;Ulm;20\r\n'],
    ['with tabs', 'id\tcity\tamount\n01\t"Bern\nWest"\t1.5\n02\tUlm\t20'],
    ['with a title', 'Sales 2024\n\nid,city,amount\n01,"Bern\nWest",1.5\n02,Ulm,20\n'],
    ['with a title in the first cell', '"Sales 2024";;\r\n;;\r\nid;city;amount\r\n01;"Bern\nWest";1.5\r\n02;Ulm;20\r\n'],
    ['with the line for Excel', 'sep=;\r\nid;city;amount\r\n01;"Bern\nWest";1.5\r\n02;Ulm;20\r\n'],
  ])('is CSV %s', async (_, text) => expect(await rowsOf(files('csv', text))).toEqual(cities));

  test('is CSV without a header, with one column, or with nothing but a header', async () => {
    expect(await rowsOf(files('csv', 'Anna,3\nPaul,4\n'))).toEqual([
      { column0: 'Anna', column1: 3 },
      { column0: 'Paul', column1: 4 },
    ]);
    expect(await rowsOf(files('csv', 'word\na\nb\n'))).toEqual([{ word: 'a' }, { word: 'b' }]);
    expect(await rowsOf(files('csv', 'id,city\n'))).toEqual([]);
  });

  test('of CSV drops no row and changes no value for a guess', async () => {
    const late = await rowsOf(files('csv', `id\n${'1\n'.repeat(30_000)}x\n`));
    expect([late.length, late.at(-1)]).toEqual([30_001, { id: 'x' }]);
    expect(await rowsOf(files('csv', 'day,text\n01/02/2024,"say ""hi"""\n03/02/2024,# no comment\n'))).toEqual([
      { day: '01/02/2024', text: 'say "hi"' },
      { day: '03/02/2024', text: '# no comment' },
    ]);
  });

  test('of several files has the columns of all', async () => {
    const rows = [
      { a: 1, b: '2', c: null },
      { a: null, b: 'x', c: 3 },
    ];
    expect(await rowsOf(files('csv', 'a;b\n1;2\n', 'b,c\nx,3\n'))).toEqual(rows);
    expect(await rowsOf(files('json', '{"a":1,"b":"2"}\n', '[{"b":"x","c":3}]'))).toEqual(rows);
    const parquet = await Promise.all(
      ["select 1 a, '2' b", "select 'x' b, 3 c"].map(async (sql) => (await runSql(sql, { to: 'parquet' })).bytes),
    );
    expect(await rowsOf(files('parquet', ...parquet))).toEqual(rows);
  });

  test('that is damaged or not in UTF-8 is named', async () => {
    const refused = (input: SqlOptions['input']) => runSql('from input', { input }).then(() => undefined, String);
    expect(await refused(files('csv', Buffer.from('name;ort\n\xcd\xf5;\xb1\xb1\xbe\xa9\n', 'latin1')))).toMatch(
      /InputCorrupt: \/in\/0\.csv, line 2 is not UTF-8 text.*"encoding"/,
    );
    expect(await refused(files('lines', 'a\n', Buffer.from('a\nb\n5 \x80\n', 'latin1')))).toMatch(/\/in\/1\.lines, line 3 is not UTF-8/);
    expect(await refused(files('lines', Buffer.from('a;b\n1;2\n', 'utf16le')))).toMatch(
      /InputCorrupt: \/in\/0\.lines, line 1 has a zero byte/,
    );
    expect(await refused(files('json', '{"a":1}\n', '{"a":\n'))).toMatch(/InputCorrupt: \/in\/1\.json, object 1: it has no end/);
    expect(await refused(files('parquet', 'no parquet'))).toMatch(/InputCorrupt: \/in\/0\.parquet/);
  });

  test('also is the files beside the document, and nothing else', async () => {
    const workDirectory = await mkdtemp(join(tmpdir(), 'feitian-test-sql-'));
    await writeFile(join(workDirectory, 'cities.csv'), 'id,city\n1,Bern\n');
    try {
      expect(await textOf(`select city from '${workDirectory}/cities.csv'`, { workDirectory })).toBe('Bern\n');
    } finally {
      await rm(workDirectory, { recursive: true });
    }
    await expect(runSql("from '/etc/hosts'")).rejects.toThrow(/InvalidJob: .*\/etc\/hosts/);
  });
});

test('a day without data has an answer too', async () => {
  const plan = { files: ['/in/0'], table: { columns: [] }, instances: [[[0, 0, 1]]] } as unknown as SplitsFile;
  expect(await textOf('select count(*), sum(amount) from input where city is null', { input: files('csv', ''), plan })).toBe('0\t\n');
  expect(await textOf('select sum(amount) from input', { input: files('csv', 'id,city,amount\n') })).toBe('\n');
});

describe('the result', () => {
  test('is lines with tabs, as other programs write them, or a table', async () => {
    const sql = `select i, 'say "' || i || '"' as text, null as nothing from range(1, 3) r(i)`;
    expect(await runSql(sql)).toMatchObject({ bytes: Buffer.from('1\tsay "1"\t\n2\tsay "2"\t\n'), recordsOut: 2 });
    expect(await textOf(sql, { to: 'csv' })).toBe('i,text,nothing\n1,"say ""1""",\n2,"say ""2""",\n');
    expect(await runSql(sql, { to: 'csv' })).toMatchObject({ recordsOut: 2 });
    expect(await textOf(sql, { to: 'json' })).toBe(
      '{"i":1,"text":"say \\"1\\"","nothing":null}\n{"i":2,"text":"say \\"2\\"","nothing":null}\n',
    );
  });

  test('goes to the next task as keys and values', async () => {
    const sql = "values ('a', 1), (E'b\\t\"', 2), ('c', null), (null, 3)";
    const pairs = [
      ['a', '1'],
      ['b\t"', '2'],
      ['c', ''],
      ['', '3'],
    ];
    expect((await runSql(sql, { to: 'shuffle' })).pairs).toEqual(pairs);
    expect((await runSql("select 'only'", { to: 'shuffle' })).pairs).toEqual([['only', '']]);
    expect((await runSql('select i, i * 2 from range(100000) r(i)', { to: 'shuffle' })).pairs.at(-1)).toEqual(['99999', '199998']);
    await expect(runSql('select 1, 2, 3', { to: 'shuffle' })).rejects.toThrow(/it gives 3 columns.*the key and the value/);
    expect(await runSql('select 1, 2, 3 from range(4)', { to: 'none' })).toMatchObject({ recordsOut: 4 });
  });
});

test('a value with a newline is not written as two lines', async () => {
  await expect(runSql("select 'one\ntwo', 3")).rejects.toThrow(/a value in the result has a newline.*"format": "csv"/);
  await expect(runSql("select 3, 'one\ntwo'", { to: 'partitions' })).rejects.toThrow(/a value in the result has a newline.*replace it/);
  expect((await runSql("select 3, 'one\ntwo'", { to: 'shuffle' })).pairs).toEqual([['3', 'one\ntwo']]);
});

test('a value with a tab does not shift the columns of a line', async () => {
  await expect(runSql("select 'one\ttwo', 3")).rejects.toThrow(/a value in the result has a tab.*"format": "csv"/);
  expect(await textOf("select 'one\ttwo'")).toBe('one\ttwo\n');
  expect(await textOf("select 'one\ttwo' as a, 3 as b", { to: 'csv' })).toBe('a,b\none\ttwo,3\n');
});

test('a pivot is a query', async () => {
  const input = () => files('csv', 'city,year,amount\nUlm,2023,1.10\nUlm,2024,2.5\nBonn,2024,1\n');
  const pivot = 'pivot input on year using sum(amount) group by city order by city;';
  expect(await textOf(pivot, { input: input(), to: 'csv' })).toBe('city,2023,2024\nBonn,,1.0\nUlm,1.1,2.5\n');
  expect(await textOf(`from (${pivot.replace(';', '')})`, { input: input() })).toBe('Bonn\t\t1.0\nUlm\t1.1\t2.5\n');
  await expect(runSql(`${pivot} select 1`, { input: input() })).rejects.toThrow(/it must be one query/);
});

test.each(['7', '7::utinyint', '7::float', 'true', "date '2026-01-31'", "time '01:02:03'", 'uuid()', '[7]'])(
  'a pivot takes its columns from values such as %s',
  async (value) => {
    const { bytes } = await runSql(`select ${value} as n`, { to: 'parquet' });
    expect(await textOf('pivot input on n using count(*)', { input: files('parquet', bytes) })).toBe('1\n');
  },
);

test.each([
  'select "2024" from (pivot input on year using sum(amount) group by code)',
  'pivot (select year, amount::double as amount from input where year > 2000) on year using sum(amount)',
  'pivot (select day, amount from input) on day using sum(amount)',
  'pivot (select code, amount::double as amount from input) on code[2:]::int using sum(amount)',
])('a pivot is judged by the real values: %s', async (sql) => {
  const input = () => files('csv', 'code,year,day,amount\na1,2024,2024-01-31,1.50\na1,2024,2024-01-31,1.5\n');
  expect(Number(await textOf(sql, { input: input() }))).toBe(3);
  await expect(runSql(sql.replace('sum(amount)', 'sum(price)'), { input: input() })).rejects.toThrow(/InvalidJob.*"price" not found/);
});

describe('a column of text', () => {
  const csv = (...values: string[]) => files('csv', `id,v\n${values.map((value, i) => `${i},${value}\n`).join('')}`);

  test('is a number where the query calculates with it, and else stays as it is written', async () => {
    const input = () => files('csv', 'sim,price\n89490200001234567801,1.1\n89490200001234567802,1.10\n');
    expect(await textOf('select sim, price from input', { input: input() })).toBe(
      '89490200001234567801\t1.1\n89490200001234567802\t1.10\n',
    );
    expect(await textOf('select count(distinct sim), sum(price) from input', { input: input() })).toBe('2\t2.2\n');
    expect(await textOf('select sum(sim) from input', { input: input() })).toBe('178980400002469135603\n');
  });

  test('is sorted by its numbers, and compared with numbers', async () => {
    const input = () => csv('9', '10.5', '1.10', '1.1');
    expect(await textOf('select v from input order by v desc limit 2', { input: input() })).toBe('10.5\n9\n');
    expect(await textOf('select id, v from input order by 2 desc limit 1', { input: input() })).toBe('1\t10.5\n');
    expect(await textOf('select v as price from input order by price desc limit 1', { input: input() })).toBe('10.5\n');
    expect(await textOf('select max(v), min(v) as least from input', { input: input() })).toBe('10.5\t1.10\n');
    expect(await textOf('select v from input where v = (select max(v) from input)', { input: input() })).toBe('10.5\n');
    expect(await textOf('select id, max(v) from input group by id having max(v) > 10', { input: input(), to: 'csv' })).toMatch(
      /^id,max\(v\)\n1,10.5\n$/,
    );
    expect(await textOf('select id from input where v = 1.1 order by id', { input: input() })).toBe('2\n3\n');
    expect(await textOf('select count(distinct v) from input', { input: input() })).toBe('4\n');
  });

  test('with decimal commas is summed and sorted', async () => {
    const input = () => files('csv', 'id;v\n1;999,5\n2;1.234,25\n');
    expect(await textOf('select sum(v) from input', { input: input() })).toBe('2233.75\n');
    expect(await textOf('select v from input order by v desc limit 1', { input: input() })).toBe('1234.25\n');
  });

  test('finds a long id among other numbers', async () => {
    const input = csv('1234567890123456789', '1234567890123456788', '1.5');
    expect(await textOf('select id from input where v = 1234567890123456789', { input })).toBe('0\n');
  });

  test('is named with the value that makes it so, if the query fails because of it', async () => {
    await expect(runSql('select sum(v) from input', { input: csv('5', 'N/A') })).rejects.toThrow(
      /the SQL does not fit the input: v is text because of "N\/A" in \/in\/0\.csv, row 3; .*nullif\(v, 'N\/A'\)::double\n.*sum\(VARCHAR\).*$/,
    );
  });
});

describe('a mistake', () => {
  test.each<[string, RegExp]>([
    ['select line,\nfrom input\nwere x', /InvalidJob: the SQL has a mistake: syntax error at or near "x" in line 3/],
    ["select 'é', at from input", /near "from" in line 1; if at is a name here, write "at"/],
    ['select line, order from input', /near "from" in line 1; if order is a name here, write "order"/],
    ['select 1; select 2', /it must be one query/],
    ["copy input to 'x'", /it must be one query/],
    ['-- nothing', /it must be one query/],
    ['select lin from input', /Binder Error: Referenced column "lin" not found/],
    ['select line::int from input', /InvalidJob: the SQL does not fit the input: Conversion Error: Could not convert string 'a'/],
  ])('in %j fails the job', async (sql, message) => {
    await expect(runSql(sql, { input: files('lines', 'a\n') })).rejects.toThrow(message);
  });

  test('is found before the job is sent, where the columns are known', async () => {
    const job = (...queries: string[]) => {
      const tasks = Object.fromEntries(queries.map((sql, i) => [`t${i}`, { run: { sql } }]));
      const pipes = [
        { source: { filePattern: 'pangu://local/in' }, destination: { accessPoint: 't0:input' } },
        { source: { accessPoint: 't0:output' }, destination: { accessPoint: 't1:input' }, shuffle: 'hash' },
      ];
      const parsed = parseJob({ name: 'job', tasks, pipes });
      if (!parsed.ok) throw new Error(JSON.stringify(parsed.problems));
      return sqlProblems(parsed.job, findSentArchives);
    };
    expect(await job('select line, 1 from input', "select sum(value::int) from input join 'x.csv' using (key)")).toEqual([]);
    expect(await job('select 1, 2, line from input', 'select line from input', 'selct 1')).toEqual([
      { path: 'tasks.t0.run.sql', message: expect.stringContaining('3 columns') },
      { path: 'tasks.t1.run.sql', message: expect.stringContaining('"line" not found') },
      { path: 'tasks.t2.run.sql', message: expect.stringContaining('"selct"') },
    ]);
  });
});

test('what does not fit in memory waits on disk', async () => {
  const sql = "select count(distinct i::text || repeat('x', 50)) from range(1200000) r(i)";
  expect(await textOf(sql, { memoryMiB: 128 })).toBe('1200000\n');
});
