/** A mirror's `types` and `invalid`. The independent answer is the source's own cast. */
import { expect, test } from 'vitest';
import { type ColumnChoice, parseCopyType } from '../../../../services/connections/mirror-contract.ts';
import { seededRandom } from '../../../helpers/seeded-random.ts';
import { RUN_SEED, seeds } from '../../../helpers/seeds.ts';
import type { Harness } from './harness.ts';

const random = seededRandom(RUN_SEED);
const pick = <T>(...all: T[]): T => all[random.int(all.length)]!;
const sign = (): string => pick('', '-');
/** Most are near a tie, or carry when they are rounded. */
const digits = (count: number): string => Array.from({ length: count }, () => pick(0, 4, 5, 9, 9, random.int(10))).join('');
const decimal = (): string => `${sign()}${digits(1 + random.int(4))}.${digits(1 + random.int(pick(3, 7, 25)))}`;
const float = (): string => pick(decimal(), `${sign()}${digits(1)}.${digits(1 + random.int(8))}e${random.int(16) - 12}`);
const integer = (): string => `${sign()}${digits(1 + random.int(4))}`;
const two = (below: number, from = 0): string => String(from + random.int(below)).padStart(2, '0');
const day = (): string => `${1000 + random.int(9000)}-${two(12, 1)}-${two(28, 1)}`;
const time = (hours = 24): string => `${two(hours)}:${two(60)}:${two(60)}${pick('', `.${digits(1 + random.int(6))}`)}`;
const timestamp = (): string => `${day()} ${time()}`;
const interval = (): string => `${integer()} months ${pick('+', '-')}${digits(2)} days ${pick('+', '-')}${time(9_000)}`;

type Case = [sourceType: string, type: string, value: () => string, cast?: string];

const POSTGRES: Case[] = [
  ['numeric', 'decimal(18,6)', decimal],
  ['numeric', 'decimal(38,20)', decimal],
  ['numeric(12,4)', 'decimal(7,2)', decimal],
  ['numeric', 'int', decimal],
  ['numeric', 'double', decimal, 'float8'],
  ['numeric[]', 'decimal(9,2)[]', () => `{${decimal()},null,${decimal()}}`],
  ['float8', 'decimal(18,2)', float],
  ['float8', 'decimal(38,20)', float],
  ['real', 'decimal(18,9)', float],
  ['real', 'double', float, 'float8'],
  ['real[]', 'decimal(18,3)[]', () => `{${float()}}`],
  ['money', 'decimal(18,2)', decimal],
  ['int', 'boolean', () => pick('0', integer())],
  ['bigint', 'smallint', integer],
  ['text', 'decimal(9,3)', () => ` ${decimal()}\t`],
  ['text', 'bigint', integer],
  ['text', 'timestamp', () => pick(day(), timestamp())],
  ['timestamp', 'date', () => pick(timestamp(), `0044-03-15 ${time()} BC`)],
  ['date', 'timestamp', day],
  ['interval', 'interval', interval],
  ['interval[]', 'interval[]', () => `{"${interval()}"}`],
  ['boolean', 'text', () => pick('t', 'f')],
  ['int[]', 'text', () => `{{${integer()}},{1}}`],
];

const MYSQL: Case[] = [
  ['decimal(65,30)', 'decimal(18,6)', decimal],
  ['decimal(12,4)', 'int', decimal, 'signed'],
  ['decimal(65,30)', 'double', decimal],
  ['double', 'decimal(18,2)', float],
  ['double', 'decimal(38,20)', float],
  ['float', 'decimal(18,9)', float],
  ['int', 'decimal(9,2)', integer],
  ['varchar(40)', 'decimal(9,3)', () => `\t${decimal()}`],
  ['varchar(40)', 'date', day],
  ['datetime(6)', 'date', timestamp],
  ['time(6)', 'time', time, 'time(6)'],
  ['date', 'text', day, 'char'],
];

export function mirrorTypeTests(h: Harness): void {
  /** Reads a table into the DuckDB table `copied`. The patterns may have `$` for its name. */
  async function read(table: string, { types = {}, invalid = [] }: ColumnChoice) {
    const named = (pattern: string): string => pattern.replace('$', table);
    const { mirror, close } = await h.session();
    const parsed = Object.fromEntries(Object.entries(types).map(([pattern, type]) => [named(pattern), parseCopyType(type)!]));
    const snapshot = await mirror.begin({ tables: [table], except: [], types: parsed, invalid: invalid.map(named) });
    if (snapshot.problems.length > 0) throw new Error(snapshot.problems.join('\n'));
    const store = (query: string) => h.workspace.connection.run(`create or replace temp table copied as ${query}`);
    const result = await mirror.withTable(snapshot, snapshot.tables[0]!, async (reader) => {
      const { columns } = await reader.survey();
      return { ...snapshot.tables[0]!, columns, ...(await reader.read({ columns }, h.workspace, store)) };
    });
    await close();
    return result;
  }
  const tableOf = (type: string, values: string[]): Promise<string> =>
    h.table(`id int primary key, v ${type}`, `values ${values.map((value, id) => `(${id}, '${value}')`)}`);

  test.each(h.pick(POSTGRES, MYSQL))('%s becomes %s as by a cast at the source', async (sourceType, type, value, cast = type) => {
    const table = await tableOf(sourceType, Array.from({ length: seeds(800) }, value));
    // DuckDB reads an interval in its own spelling, so Postgres gives the parts.
    const parts = (v: string): string =>
      `concat(${['year', 'month', 'day', 'hour', 'minute', 'microseconds'].map((unit) => `extract(${unit} from ${v})::bigint, ' '`)})`;
    const isInterval = type.startsWith('interval');
    const castSql = isInterval ? parts(type.endsWith('[]') ? 'v[1]' : 'v') : `cast(v as ${cast})`;
    await h.query(`create table ${table}_cast as select id, ${castSql} as wanted from ${table}`);
    await read(`${table}_cast`, {});
    await h.duck('create or replace temp table wanted as from copied');
    await read(table, { types: { '$.v': type } });
    expect(await h.duck('select distinct typeof(v) from copied')).toEqual([[parseCopyType(type)]]);
    const copied = isInterval ? parts(type.endsWith('[]') ? 'v[1]' : 'v') : 'v';
    expect(await h.duck(`from copied full join wanted using (id) where ${copied} is distinct from wanted limit 5`)).toEqual([]);
  });

  test.skipIf(h.kind === 'postgres')('a time of MySQL becomes an interval', async () => {
    await read(await tableOf('time(1)', ['-838:59:58.5', '100:00:01']), { types: { '$.v': 'interval' } });
    expect(await h.duck('select epoch(v) from copied order by id')).toEqual([[-3_020_398.5], [360_001]]);
  });

  const BOTH: [string, string | undefined, string, string][] = [
    ['decimal(9,3)', 'decimal(3,1)', '99.94', '99.95'],
    ['varchar(20)', 'int', '7', '1.5'],
    ['varchar(20)', 'decimal(9,2)', '7', '9e-10'],
    ['varchar(20)', 'date', '2020-01-02', '01/02/03'],
    ['varchar(20)', 'json', '{}', '{"a":\n'],
    ['varchar(60)', 'json', '{"NaN,]": [-1.5E+3, true, null, {}]}', '[1, ]'],
    ['varchar(20)', 'json', '"é, }"', '{"a":1,}'],
    ['varchar(20)', 'json', ' [false]\n', 'NaN'],
    ['varchar(20)', 'json', '1e5', '[-Infinity]'],
    ['varchar(20)', 'double', '1e3', '1e999'],
  ];
  test.each([
    ...BOTH,
    ...h.pick<typeof BOTH>(
      [
        ['numeric(5,2)', undefined, '1', 'NaN'],
        ['numeric', 'decimal(18,6)', '1', '-Infinity'],
        ['float8', 'decimal(18,6)', '1', 'NaN'],
        ['interval', 'interval', '1 day', 'infinity'],
        ['json', undefined, '1', '"\\ud800"'],
        ['int[]', undefined, '{1}', '{{1},{2}}'],
      ],
      [
        ['date', undefined, '2020-01-02', '0000-00-00'],
        ['datetime', 'date', '2020-01-02', '2020-00-02'],
        ['timestamp null', undefined, '2020-01-02', '0000-00-00'],
        ['double', 'decimal(38,0)', '1', '1e300'],
        ['time', 'time', '10:00:00', '25:00:00'],
      ],
    ),
  ])('in %s as %s, %j is valid, and %j is refused with its key or counted as null', async (sourceType, type, valid, invalid) => {
    const table = await tableOf(sourceType, [valid, invalid, valid, invalid]);
    const types: Record<string, string> = type === undefined ? {} : { '$.v': type };
    await expect(read(table, { types })).rejects.toThrow(/^Refused: the column "v" .* in the row with id = 1, which /s);
    expect(await read(table, { types, invalid: ['$.*'] })).toMatchObject({ nulled: { v: 2 }, key: ['id'] });
    expect(await h.duck('select id from copied where v is null order by id')).toEqual([[1], [3]]);
  });

  test.skipIf(h.kind !== 'postgres')('a text is JSON exactly if Postgres takes it as that', async () => {
    const leaf = (): string => pick('1', '-0.5e3', 'true', 'null', '"a,]"', '"\\",}"', '"\\\\"', '"NaN"', 'NaN', 'inf', '-Infinity', '01');
    const end = (): string => pick('', '', ' ', ',', ',\n');
    const json = (): string =>
      pick(
        leaf,
        leaf,
        leaf,
        () => `[${json()}, ${json()}${end()}]`,
        () => `{"k":${json()}${end()}}`,
      )();
    const table = await tableOf('text', Array.from({ length: seeds(2_000) }, json));
    await read(table, { types: { '$.v': 'json' }, invalid: ['$.v'] });
    const valid = await h.query(`select id from ${table} where v is json order by id`);
    expect((await h.duck('select id from copied where v is not null order by id')).flat()).toEqual(valid.map(({ id }) => Number(id)));
  });

  test.skipIf(h.kind !== 'postgres')('an invalid number stays null when another value makes its column text', async () => {
    const table = await tableOf('numeric', ['9', 'NaN', '-Infinity', '1e40']);
    expect((await read(table, { invalid: ['$.v'] })).nulled).toEqual({ v: 2 });
    expect((await h.duck('select v from copied order by id')).flat()).toEqual(['9', null, null, `1${'0'.repeat(40)}`]);
  });

  test('a survey finds the row that has decided a type', async () => {
    const oddValueOf = async (...values: string[]) =>
      (await read(await tableOf(h.pick('numeric', 'decimal(65,20)'), values), {})).columns[1]!.oddValue;
    expect(await oddValueOf('1', '0.123456789')).toBeUndefined();
    expect(await oddValueOf('0.1234567891', '0.12345678912', '1')).toMatchObject({ key: 'id = 1', steadyType: 'DECIMAL(38,9)' });
    const long = '1'.repeat(35);
    expect(await oddValueOf(`-${long}1`, `-${long}2`, '1')).toMatchObject({ key: 'id = 1', steadyType: 'DECIMAL(38,2)' });
    expect(await oddValueOf('1', '1'.repeat(39))).toMatchObject({ key: 'id = 1', steadyType: 'DOUBLE' });
  });

  test('a key that may be rounded or become null is no key', async () => {
    const table = await h.table('n decimal(5,2), day date, id int, primary key (n, day, id)');
    expect((await read(table, { types: { '$.id': 'bigint', '$.n': 'decimal(5,2)' }, invalid: [] })).key).toHaveLength(3);
    expect(await read(table, { types: { '$.n': 'int' } })).toMatchObject({ key: undefined, whyWhole: expect.any(String) });
    expect((await read(table, { invalid: ['$.day'] })).key).toBeUndefined();
  });

  test("a conversion that could differ from the source's is a problem", async () => {
    const table = await h.table('v double precision');
    await expect(read(table, { types: { '$.v': 'int' } })).rejects.toThrow("can't become INTEGER; choose one of decimal, double,");
  });
}
