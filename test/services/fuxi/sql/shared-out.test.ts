import { tmpdir } from 'node:os';
import { describe, expect, test } from 'vitest';
import type { Random } from '../../../../services/base/random.ts';
import type { SplitsFile } from '../../../../services/datasets/contract.ts';
import { typeMismatch, withTableName } from '../../../../services/datasets/core/type-mismatch.ts';
import { openDatabase } from '../../../../services/datasets/duckdb/database.ts';
import { inferParquetSchema } from '../../../../services/datasets/parquet/infer-parquet-schema.ts';
import { attemptFailure, failureFacts } from '../../../../services/fuxi/runner/failures.ts';
import { seededRandom } from '../../../helpers/seeded-random.ts';
import { readingOf, tableFiles } from '../../datasets/table-files.ts';
import { files, namedFiles, runSql } from './run-sql.ts';

/** What people write into a column. */
const COLUMNS: Record<string, readonly string[]> = {
  sim: ['89490200001234567801', '89490200001234567802', '12'],
  version: ['1.1', '1.10', '1.9', '2'],
  customer: ['5', '5.0', '7', ''],
  client: ['5', '5.0', '5.00', '7', '1.50', 'unknown'],
  price: ['1.50', '12.25', '100.00'],
  day: ['2024-01-31', '31.01.2024', '2024-1-31'],
  open: ['8:30', '08:30', '08:30:00'],
  zip: ['01067', '10115', '1010'],
  said: ['"no"', 'a, b; c', 'two\nlines', 'tab\there', "it's", ' ', 'Müller', 'Möller', '', 'back\\slash'],
  rare: ['', '', '', '', '', '', '', 'x'],
};
const NAMES = Object.keys(COLUMNS);

type Row = Record<string, string>;

function someTable(random: Random): { files: string[]; rows: Row[] } {
  const rows: Row[] = [];
  const files = Array.from({ length: 7 }, () => {
    const names = NAMES.filter(() => random.next() < 0.8);
    if (names.length === 0) return '';
    const delimiter = [',', ';', '\t', '|'][random.int(4)]!;
    const end = ['\n', '\r\n'][random.int(2)]!;
    const backslash = random.next() < 0.3;
    const written = (value: string): string => {
      if (!/[",;\t|\n]/.test(value)) return value;
      return `"${value.replaceAll('"', backslash ? '\\"' : '""')}"`;
    };
    const own = Array.from({ length: random.int(6) }, () =>
      Object.fromEntries(names.map((name) => [name, COLUMNS[name]![random.int(COLUMNS[name]!.length)]!])),
    );
    // A row without any text is a blank line.
    const filled = own.filter((row) => names.length > 1 || row[names[0]!]!.trim() !== '');
    rows.push(...filled);
    return [names.map(written), ...filled.map((row) => names.map((name) => written(row[name]!)))]
      .map((cells) => cells.join(delimiter) + end)
      .join('');
  });
  return { files, rows };
}

/** The answers of all instances, each of which has its share of the files. */
async function answers(sql: string, files: readonly string[], instances: number, query: string): Promise<string[]> {
  const named = files.map((content, i) => [`/in/${i}`, content] as const);
  const plan: SplitsFile = { files: named.map(([path]) => path), table: await readingOf(files, { query }), instances: [[[0, 0, 1]]] };
  const all: string[] = [];
  for (let instance = 0; instance < instances; instance++) {
    const input = namedFiles(
      'csv',
      named.filter((_, i) => i % instances === instance),
    );
    const { bytes } = await runSql(sql, { input, plan, to: 'json' });
    all.push(...String(bytes).split('\n').filter(Boolean));
  }
  return all.sort();
}

describe('a query gives the same rows however its files are shared out', () => {
  test.each([1, 2, 3, 4, 5, 6])('table %i', async (seed) => {
    const { files, rows } = someTable(seededRandom(seed));
    const used = NAMES.filter((name) => files.some((file) => new RegExp(`\\b${name}\\b`).test(file.split(/\r?\n/, 1)[0]!)));
    const sql = `select ${used.map((name) => `${name}::varchar as ${name}`).join(', ')} from input`;
    const one = await answers(sql, files, 1, NAMES.join(' '));
    const expected = rows.map((row) => Object.fromEntries(used.map((name) => [name, row[name] || null])));
    // Whole numbers can have two spellings, which are the same number.
    const plain = (all: Record<string, string | null>[]): string[] =>
      all
        .map((row) => JSON.stringify(row, (_, value) => (typeof value === 'string' ? value.replace(/^(-?\d+)\.0+$/, '$1') : value)))
        .sort();
    expect(plain(one.map((row) => JSON.parse(row)))).toEqual(plain(expected));
    expect(await answers(sql, files, 2, NAMES.join(' '))).toEqual(one);
    expect(await answers(sql, files, 7, NAMES.join(' '))).toEqual(one);
  });
});

test.each(['csv', 'json'] as const)('5 and 5.0 are one group in a column of text too, in %s', async (format) => {
  const written = { csv: (id: string) => `${id},1\n`, json: (id: string) => `{"id":${/^\d/.test(id) ? id : `"${id}"`},"n":1}\n` }[format];
  const head = format === 'csv' ? 'id,n\n' : '';
  const groups = async (ids: string[], types?: Record<string, string>): Promise<string> => {
    const files = [head + ids.map(written).join('')];
    const plan: SplitsFile = { files: ['/in/0'], table: await readingOf(files, { format, types }), instances: [[[0, 0, 1]]] };
    const input = namedFiles(format, [['/in/0', files[0]!]]);
    return String((await runSql('select id, count(*) from input group by id order by id', { input, plan })).bytes);
  };
  expect(await groups(['5', '5.0', '-3.00', 'unknown', '10'])).toBe('-3\t1\n10\t1\n5\t2\nunknown\t1\n');
  expect(await groups(['5', '5.0', 'unknown'], { id: 'text' })).toBe('5\t1\n5.0\t1\nunknown\t1\n');
  expect(await groups(['5', '5.0', '7.00', '8'], { id: 'mixed' })).toBe('5\t2\n7\t1\n8\t1\n');
});

test('JSON has all keys and all digits, on one instance and on two', async () => {
  const files = ['{"userId":89490200001234567801,"n":1}\n{"userId":89490200001234567802}\n', '[{"userID":5,"n":2.5}]', ''];
  const table = await readingOf(files, { format: 'json' });
  const named = files.map((content, i) => [`/in/${i}`, content] as const);
  const plan: SplitsFile = { files: named.map(([path]) => path), table, instances: [[[0, 0, 1]]] };
  const run = async (own: typeof named): Promise<string[]> => {
    const { bytes } = await runSql('select userId, userID_1, n from input', { input: namedFiles('json', own), plan });
    return String(bytes).split('\n').filter(Boolean);
  };
  const rows = ['89490200001234567801\t\t1.0', '89490200001234567802\t\t', '\t5\t2.5'];
  expect(await run(named)).toEqual(rows);
  expect([...(await run(named.slice(0, 1))), ...(await run(named.slice(1)))]).toEqual(rows);
});

test('a value that the samples of the files lacked ends the attempt, and says which types help', async () => {
  const csv = 'id,zip,n\n1,10115,5\n2,N/A,6.5\n3,080,7\n';
  const json = '{"id":1,"zip":10115,"day":"2024-01-31"}\n{"id":2,"zip":1.5,"day":"soon"}\n';
  const types = { csv: ['BIGINT', 'BIGINT', 'BIGINT'], json: ['BIGINT', 'BIGINT', 'DATE'] };
  const failure = (format: 'csv' | 'json', text: string, columns: string[]) => {
    const form = { delimiter: ',', skip: 0, header: true, columns: [0, 1, 2] };
    const table = { columns: columns.map((name, i) => ({ name, type: types[format][i]! })), forms: [form], sampled: true as const };
    return runSql('from input', {
      input: namedFiles(format, [['/in/0', text]]),
      plan: { files: ['/in/0'], table, instances: [[[0, 0, 1]]] },
    });
  };
  await expect(failure('csv', csv, ['id', 'zip', 'n'])).rejects.toThrow(
    /\/in\/0, row 3, column zip: "N\/A" is no BIGINT.*"table": {"types":{"zip":"text","n":"double"}} beside the "format" of input$/,
  );
  await expect(failure('json', json, ['id', 'zip', 'day'])).rejects.toThrow(
    /column (zip: 1.5 is no BIGINT|day: soon is no DATE), .*beside the "format" of input$/,
  );
  const zip = `\n${typeMismatch('x', { table: 'other', types: { id: 'date' } }).reason}`;
  const error = await failure('json', JSON.stringify({ zip }), ['id', 'zip', 'day']).catch((each) => each);
  expect(failureFacts(attemptFailure(error)).suggestion).toEqual({ table: 'input', types: { zip: 'mixed' } });
  expect(failureFacts(attemptFailure(withTableName(error, 'sales'))).suggestion?.table).toBe('sales');
  expect(failureFacts(attemptFailure(new Error(zip))).suggestion).toBeUndefined();
});

test('a key that the samples lacked is asked for where a query reads all columns', async () => {
  const text = '{"id":1}\n{"id":2,"error":"disk full"}\n';
  const plan = {
    files: ['/in/0'],
    table: { columns: [{ name: 'id', type: 'BIGINT' }], sampled: true as const },
    instances: [[[0, 0, 1]]],
  } as SplitsFile;
  const run = (sql: string) => runSql(sql, { input: namedFiles('json', [['/in/0', text]]), plan });
  await expect(run('from input')).rejects.toThrow(/there is a key "error", .*{"types":{"error":"text"}}/);
  expect(String((await run('select id from input')).bytes)).toBe('1\n2\n');
  expect((await readingOf(['{"id":1}\n'], { format: 'json', types: { error: 'text' } })).columns.map(({ name }) => name)).toEqual([
    'id',
    'error',
  ]);
});

test('long ids in Parquet stay whole beside files with an empty column, as pandas writes it', async () => {
  const long = 'select 1234567890123456789 as id union all select 1234567890123456788';
  const contents = await Promise.all(
    [long, 'select null::double as id', 'select 5 as id', 'select 1.5::double as id'].map(
      async (sql) => (await runSql(sql, { to: 'parquet' })).bytes,
    ),
  );
  const connection = (await openDatabase({ threads: 1, memoryMiB: 64, directories: [tmpdir()], spillDirectory: '' })).connection;
  const typeOf = async (...files: number[]) =>
    (await inferParquetSchema(connection, tableFiles(files.map((i) => contents[i]!)), tmpdir())).columns[0]!.type;
  expect([await typeOf(0, 1), await typeOf(0, 3), await typeOf(2, 3)]).toEqual(['BIGINT', 'VARCHAR', 'DOUBLE']);
  for (const [other, value] of [
    [1, ''],
    [3, '1.5'],
  ] as const) {
    const both = [contents[0]!, contents[other]!];
    const plan: SplitsFile = {
      files: [],
      instances: [[[0, 0, 1]]],
      table: await inferParquetSchema(connection, tableFiles(both), tmpdir()),
    };
    const { bytes } = await runSql('from input', { input: files('parquet', ...both), plan });
    expect(String(bytes)).toBe(`1234567890123456789\n1234567890123456788\n${value}\n`);
  }
});
