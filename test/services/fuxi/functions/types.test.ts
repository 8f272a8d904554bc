import { spawnSync } from 'node:child_process';
import fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { quoted } from '../../../../services/base/sql-quote.ts';
import { refusedColumn } from '../../../../services/fuxi/core/columns/column-support.ts';
import { decodeProgram } from '../../../../services/fuxi/core/document/encoding.ts';
import { RUN_SEED } from '../../../helpers/seeds.ts';
import { type FilesInput, lacksPythonTables, python, TableTasks, type TaskSpec, typescript } from './table-tasks.ts';

let tasks: TableTasks;
beforeAll(async () => {
  tasks = await TableTasks.start();
});
afterAll(() => tasks.stop());

/** With a pyarrow before 21, these types are refused. */
const isOldArrow = Number.parseInt(String(spawnSync('python3', ['-c', 'import pyarrow; print(pyarrow.__version__)']).stdout), 10) < 21;
const [UUID_TYPE, JSON_TYPE] = isOldArrow ? ['VARCHAR', 'VARCHAR'] : ['UUID', 'JSON'];

const SAME_TABLE = python('def fit(table): return table');
const SAME_DICTIONARIES = python('def fit(table): return table.to_pylist()');
const SAME_ROWS = typescript('export const fit = (rows: object[]) => rows;');
const AS_TEXT = 'select typeof(columns(*)) as "type of \\0", columns(*)::varchar from';

/** Passes the query's table through the programs, and compares each value and type with what DuckDB computes alone. */
async function expectUnchanged(sql: string, ...programs: Pick<TaskSpec, 'program' | 'files'>[]): Promise<void> {
  let input: FilesInput = await tasks.tableOf({ program: { sql } });
  for (const program of programs) input = await tasks.tableOf({ ...program, input });
  const expected = (await tasks.connection.runAndReadAll(`${AS_TEXT} (${sql})`)).getRowObjectsJson();
  expect(await tasks.rows(input, `${AS_TEXT} input`)).toEqual(expected);
}

describe.skipIf(lacksPythonTables())('column types', () => {
  test('every type of DuckDB goes from SQL through Python and TypeScript to SQL unchanged, or is refused by name', async () => {
    const refused = { union: 'UNION', geometry: 'GEOMETRY' };
    const more = `'{"a":  1.10}'::${JSON_TYPE} as js, [js, null] as jsons, {u: uuid::${UUID_TYPE}, e: small_enum, b: [blob], i: interval} as mixed,
      ${'9'.repeat(38)}::hugeint * sign(tinyint) as huge, abs(huge)::uhugeint as unsigned, [huge] as huges, tinyint::hugeint as total`;
    await expectUnchanged(
      `select * exclude (hugeint, "${Object.keys(refused).join('", "')}") replace (uuid::${UUID_TYPE} as uuid), ${more} from test_all_types()`,
      SAME_TABLE,
      SAME_ROWS,
    );
    for (const [name, type] of Object.entries(refused)) {
      const input = await tasks.tableOf({ program: { sql: `select 1::hugeint as small, "${name}" from test_all_types()` } });
      const { code, message } = await tasks.failure({ ...SAME_TABLE, input });
      expect(code).toBe('InvalidJob');
      expect(message).toMatch(new RegExp(`^the column "${name}" .*${type}.*cast it in SQL, as in "${name}"::`));
    }
    const { message } = await tasks.failure({ program: { sql: 'select 1::hugeint as small, hugeint from test_all_types()' } });
    expect(message).toMatch(/^the column "hugeint" of type HUGEINT .* use the type BIGNUM$/);
  });

  test('generated nested values stay unchanged, also as dictionaries', async () => {
    const columns = fc.sample(nestedColumn(3), { seed: RUN_SEED, numRuns: 40 });
    const cells = columns.map(({ value }, i) => fc.sample(value, { seed: RUN_SEED + i, numRuns: 12 }));
    const rows = cells[0]!.map((_, row) => `(${columns.map(({ type }, i) => `cast(${cells[i]![row]} as ${type})`).join(', ')})`);
    await expectUnchanged(`from (values ${rows.join(', ')})`, SAME_TABLE, SAME_DICTIONARIES, SAME_ROWS);
  });

  test('hashes of 39 digits stay numbers, also beside short ones', async () => {
    const sql = 'select md5_number(i::varchar) as hash, [hash] as hashes, i::uhugeint as short, [short] as shorts from range(20) t(i)';
    await expectUnchanged(sql, SAME_TABLE, SAME_DICTIONARIES, SAME_TABLE, SAME_ROWS);
    const input = await tasks.tableOf({ program: { sql } });
    const { logs } = await tasks.run({ ...python('def fit(table): print(*table.schema.types, sep=";")'), input });
    expect(logs[0]).toBe('decimal256(39, 0);list<item: decimal256(39, 0)>;int64;list<item: decimal128(38, 0)>\n');
  });

  test('a function gets natural values', async () => {
    const sql = `select sum(2) as total, 9007199254740993 as id, 1.50 as price, timestamptz '2026-01-02 03:04:05.000006+01' as moment,
      interval '-1 day -2 hours' as span, 'ab'::blob as bytes, map {1: 'a'} as names`;
    const input = await tasks.tableOf({ program: { sql } });
    const inPython = await tasks.run({ ...python('def fit(table): print(*map(repr, table.to_pylist()[0].values()))'), input });
    expect(inPython.logs[0]).toMatch(
      /^2 9007199254740993 Decimal\('1.50'\) datetime.datetime\(2026, 1, 2, 2, 4, 5, 6, tz.*timedelta\(days=-2, seconds=79200\) b'ab' \[\(1, 'a'\)\]/,
    );
    const inTypeScript = await tasks.run({ ...typescript('export const fit = ([row]) => console.log(...Object.values(row));'), input });
    expect(inTypeScript.logs[0]).toBe(
      "2 9007199254740993n 1.50 2026-01-02T02:04:05.000006Z -1 day -02:00:00 <Buffer 61 62> Map(1) { 1 => 'a' }\n",
    );
  });
});

test('only functions and tables refuse a type, at any depth', () => {
  const columns = [{ name: 'a', type: 'STRUCT("UNION(" INTEGER, v VARIANT[])' }];
  expect(refusedColumn(columns, { kind: 'sql', sql: 'from input' })).toBeUndefined();
  expect(refusedColumn(columns, decodeProgram(SAME_ROWS.program))).toMatch(/^the column "a" has the type STRUCT.*"a"::JSON$/);
  expect(refusedColumn([{ name: 'a', type: 'STRUCT("UNION(" INTEGER)' }], 'table')).toBeUndefined();
  expect(refusedColumn([{ name: 'a', type: 'STRUCT(INTEGER, TIME WITH TIME ZONE)' }], 'table')).toBeDefined();
});

interface GeneratedColumn {
  type: string;
  /** SQL for a value of the type. */
  value: fc.Arbitrary<string>;
}

const texts = fc.string({ unit: 'grapheme', maxLength: 5 }).filter((text) => !text.includes('\0'));
const micros = fc.bigInt(-(10n ** 15n), 4n * 10n ** 15n);
const leaf = (type: string, values: fc.Arbitrary<unknown>, sql = (value: string) => quoted(value)): GeneratedColumn => ({
  type,
  value: values.map((value) => `cast(${sql(Object.is(value, -0) ? '-0.0' : String(value))} as ${type})`),
});
const KEYS = [
  leaf('INTEGER', fc.integer()),
  leaf('VARCHAR', texts),
  leaf(UUID_TYPE, fc.uuid()),
  leaf('BIGINT', fc.bigInt(1n - 2n ** 63n, 2n ** 63n - 1n)),
];
const LEAVES = [
  ...KEYS,
  leaf('BOOLEAN', fc.boolean()),
  leaf('UTINYINT', fc.nat(255)),
  leaf('HUGEINT', fc.bigInt(-(10n ** 37n), 10n ** 37n)),
  leaf('DOUBLE', fc.double()),
  leaf('FLOAT', fc.float()),
  leaf('DECIMAL(30,7)', fc.bigInt(-(10n ** 22n), 10n ** 22n), (value) => `'${value}.0000125'`),
  leaf('BLOB', fc.base64String(), (value) => `from_base64('${value}')`),
  leaf(JSON_TYPE, fc.json({ maxDepth: 1 })),
  leaf("ENUM('it''s', 'b, c')", fc.constantFrom("it's", 'b, c')),
  leaf('INTERVAL', fc.integer(), (value) => `to_months(${value} % 30) + to_microseconds(${value} * 1001::bigint)`),
  ...['DATE', 'TIME', 'TIMESTAMP', 'TIMESTAMP_MS', 'TIMESTAMPTZ'].map((type) => leaf(type, micros, (value) => `make_timestamp(${value})`)),
];

function nestedColumn(depth: number): fc.Arbitrary<GeneratedColumn> {
  const leaves = fc.constantFrom(...LEAVES);
  const inner = depth === 0 ? undefined : nestedColumn(depth - 1);
  const columns = !inner
    ? leaves
    : fc.oneof(
        leaves,
        inner.map(({ type, value }) => ({ type: `${type}[]`, value: fc.array(value, { maxLength: 3 }).map((items) => `[${items}]`) })),
        fc.tuple(inner, inner).map(([a, b]) => ({
          type: `STRUCT("__proto__" ${a.type}, "b ""c" ${b.type})`,
          value: fc.tuple(a.value, b.value).map(([first, second]) => `{'__proto__': ${first}, 'b "c': ${second}}`),
        })),
        fc.tuple(fc.constantFrom(...KEYS), inner).map(([key, item]) => ({
          type: `MAP(${key.type}, ${item.type})`,
          value: fc
            .uniqueArray(fc.tuple(key.value, item.value), { maxLength: 3, selector: ([each]) => each })
            .map((entries) => `map([${entries.map(([each]) => each)}], [${entries.map(([, each]) => each)}])`),
        })),
      );
  return columns.map(({ type, value }) => ({ type, value: fc.option(value, { nil: 'null' }).map((sql) => `cast(${sql} as ${type})`) }));
}
