import { beforeAll, expect, test } from 'vitest';
import { quoted } from '../../../../services/base/sql-quote.ts';
import { openDatabase } from '../../../../services/datasets/duckdb/database.ts';
import { seededRandom } from '../../../helpers/seeded-random.ts';
import { RUN_SEED } from '../../../helpers/seeds.ts';
import type { Harness } from './harness.ts';
import { MARIADB_TYPES, MYSQL_SHAPES, MYSQL_TYPES, POSTGRES_TYPES } from './type-cases.ts';

export function typeTests(h: Harness): void {
  const literal = h.pick(quoted, (text: string) => (text.startsWith('0x') ? text : quoted(text.replaceAll('\\', '\\\\'))));
  const shown = async (rows: string): Promise<unknown[]> =>
    (await h.duck(`select json_array(v::varchar) from ${rows} order by id`)).flatMap(([json]) => JSON.parse(String(json)));

  // The server's defaults would change values.
  beforeAll(async () => {
    const settings = [
      "datestyle = 'German'",
      'extra_float_digits = -3',
      'bytea_output = escape',
      'intervalstyle = sql_standard',
      'standard_conforming_strings = off',
    ];
    await h.query(
      h.pick(
        `create type mood as enum ('so, so', ''); create type pair as (a int, b text); create domain price as numeric(6,2);
         ${settings.map((setting) => `alter role app set ${setting};`).join('')}`,
        "set global sql_mode = 'ANSI_QUOTES,NO_BACKSLASH_ESCAPES', global sql_select_limit = 1",
      ),
    );
    return () => h.query(h.pick('alter role app reset all', 'set global sql_mode = default, global sql_select_limit = default'));
  });

  /** Exports a table's rows to a table of the same types and to a new one, and compares both with it. */
  async function roundTrip(table: string, printedSql: string): Promise<string> {
    const { rows } = await h.read({ table });
    const [same, created] = [await h.table(`like ${table}`), h.newName()];
    await h.write({ table: same }, rows);
    const printed = (name: string): Promise<unknown> => h.values(`select ${printedSql} from ${name} t order by id`);
    expect(await printed(same)).toEqual(await printed(table));
    await h.write({ table: created }, rows);
    const again = (await h.read({ table: created })).rows;
    expect(await h.duck(`(from ${rows} except all from ${again}) union all (from ${again} except all from ${rows})`)).toEqual([]);
    return rows;
  }

  test.each(h.pick(POSTGRES_TYPES, MARIADB_TYPES, MYSQL_TYPES))(
    '%s arrives as %s, and goes out unchanged',
    async (type, duckType, ...values) => {
      const pairs = values.map((value) => (typeof value === 'string' ? ([value, value] as const) : value));
      const table = await h.table(
        `v ${type}, id int`,
        `values ${pairs.map(([given], i) => `(${literal(given)}, ${i})`).join(', ')}, (null, 99)`,
      );
      if (h.kind === 'postgres')
        await h.query(`alter table ${table} add list ${type}[], add empty ${type}[] default '{}';
        update ${table} set list = array[v::text, null]::${type}[] where id < 99 and ${!type.endsWith('vector')}`);
      const rows = await roundTrip(table, h.pick('t::text', type.startsWith('float') ? 'v * 1e0' : 'cast(v as binary)'));
      expect(await h.duck(`select distinct typeof(v) from ${rows}`)).toEqual([[duckType]]);
      expect(await shown(rows)).toEqual([...pairs.map(([, text]) => text), null]);
      if (h.kind === 'postgres' && type !== 'box')
        expect(await h.duck(`from ${rows} where list[1]::${duckType} <> v or len(empty) <> 0`)).toEqual([]);
    },
  );

  if (h.kind === 'postgres')
    test('the cases have every built-in type that accepts input', async () => {
      const missing = await h.values(
        `select typname from pg_type where typnamespace = 'pg_catalog'::regnamespace and typtype in ('b', 'r', 'm') and typarray <> 0
         and oid <> all (array[${POSTGRES_TYPES.map(([type]) => quoted(type))}, 'gtsvector']::regtype[])`,
      );
      expect(missing).toEqual([]);
    });
  else
    test.each(Object.entries(MYSQL_SHAPES))('%s goes in and out as bytes', async (type, shape) => {
      await roundTrip(await h.table(`v ${type}, id int`, `values (st_geomfromtext('${shape}', 4326), 1), (null, 2)`), 'hex(v)');
    });

  test.each(
    h.pick(
      [
        ['timestamp', '294276-12-31 23:59:59'],
        ['timestamp', '294247-01-10 04:00:54.775807'],
        ['timestamptz', '294276-12-30 00:00:00-05'],
        ['int[]', '{{1},{2}}'],
        ['int[]', '[0:0]={1}'],
        ['json', '"\\ud800"'],
      ],
      [
        ['date', '0000-00-00'],
        ['date', '2024-00-10'],
        ['datetime', '0000-00-00 00:00:00'],
        ['timestamp', '0000-00-00 00:00:00'],
      ],
    ),
  )('%s %s is refused by name, and the advised cast reads it', async (type, value) => {
    const table = await h.table(`v ${type}, id int`, `values (${literal(value)}, 1)`);
    const message = await h.read({ table }).then(() => 'accepted', String);
    expect(message).toContain(`Refused: the column "v" of type ${type.slice(0, 3)}`);
    const { rows } = await h.read({ query: `select id, ${message.split('that has ')[1]} as v from ${table}` });
    expect(await shown(rows)).toEqual([value]);
  });

  test.skipIf(h.kind === 'mysql').each([
    ['numeric(5,2)', 'NaN', 'DECIMAL(5,2)'],
    ['numeric(5,2)[]', '{NaN}', 'DECIMAL(5,2)[]'],
  ])('%s %s is refused, and the advice keeps the column a number', async (type, value, wanted) => {
    const table = await h.table(`v ${type}`, `values (${literal(value)})`);
    const message = await h.read({ table }).then(() => 'accepted', String);
    const { rows } = await h.read({ query: `select ${message.split('that has ')[1]} as v from ${table}` });
    expect(await h.duck(`select typeof(v) from ${rows}`)).toEqual([[wanted]]);
  });

  const [timestamp, double, float] = h.pick(['timestamp', 'float8', 'real'], ['datetime', 'double', 'float']);
  test.each([
    ['1.005', 'decimal(5,2)'],
    ["'1.005'", 'decimal(5,2)'],
    ['1.5', 'int'],
    ['1.5::double', 'int'],
    ['40000', 'smallint'],
    ["'x'", 'int'],
    ['9007199254740993', double],
    ['0.123456789::double', float],
    ['16777217', float],
    ['0.1::double + 0.2', 'decimal(20,15)'],
    ["'abcd'", 'varchar(3)'],
    ["'abc '", 'varchar(3)'],
    ["'a '", 'char(3)'],
    ['null::int', 'int not null'],
    ["timestamp '2024-01-01 00:00:00.5'", `${timestamp}(0)`],
    ["timestamp '2024-01-01 10:00:00'", 'date'],
    ["'2024-01-01 10:00:00'", 'date'],
    ["timestamp '2024-01-01 10:00:00'", 'time'],
    ["time '10:00:00.5'", 'time(0)'],
    ["'2024-01-01 00:00:00.000000001'::timestamp_ns", `${timestamp}(6)`],
    ['{a: 1}', 'text'],
    ['[[1]]', 'text'],
    ...h.pick(
      [
        ['[1.005]', 'numeric(5,2)[]'],
        ["['abcd']", 'varchar(3)[]'],
        ['1.005', 'price'],
        ["'0101'", 'bit(3)'],
        ['chr(0)', 'text'],
        ["date '5000-01-01 (BC)'", 'date'],
        ['interval 90 seconds', 'interval minute'],
      ],
      [
        ["'nan'::double", 'double'],
        ["date 'infinity'", 'date'],
        ["date '0044-03-15 (BC)'", 'date'],
        ["'😀'", 'text character set latin1'],
        ["'A'", "enum('a')"],
        ['1', "enum('a')"],
        ['24', 'year'],
        ['-1', 'bit(64)'],
        ["'a'::blob", 'binary(2)'],
        ['1.005::double', 'double(5,2)'],
        ['null::timestamp', 'timestamp not null'],
        ['null::int', 'int auto_increment primary key'],
      ],
    ),
  ])('%s is not written to a column of type %s', async (value, type) => {
    const table = await h.table(`amount ${type}`);
    await expect(h.write({ table }, `(select ${value} as amount)`)).rejects.toThrow(/^Refused: .*amount/s);
    expect(await h.values(`select * from ${table}`)).toEqual([]);
  });

  test.each([
    ['5.00', 'int', '5'],
    ['5::hugeint', 'decimal(5,2)', '5.00'],
    ["'1.5'", 'decimal(5,2)', '1.50'],
    ['0.1::double', float, '0.1'],
    ['1.50', double, '1.5'],
    ['1234567', float, '1234567.0'],
    ['1.25::double', 'decimal(5,2)', '1.25'],
    ['7', 'text', '7'],
    ['true', 'boolean', h.pick('true', '1')],
    ["'2024-01-01'", 'date', '2024-01-01'],
    ["date '2024-01-01'", timestamp, '2024-01-01 00:00:00'],
    ["timestamptz '2024-01-01 10:00:00+02'", timestamp, '2024-01-01 08:00:00'],
    ["timestamp '2024-01-01 10:00:00'", h.pick('timestamptz', 'timestamp'), '2024-01-01 10:00:00+00'],
    ["time '10:00:00'", 'time(0)', '10:00:00'],
  ])('%s is written to a column of type %s', async (value, type, text) => {
    const table = await h.table(`v ${type}, id int`);
    await h.write({ table }, `(select ${value} as V)`);
    expect(await shown((await h.read({ table })).rows)).toEqual([text]);
  });

  test("the extreme values of each of DuckDB's types go to a new table unchanged, or are refused by name", async () => {
    let written = 0;
    for (const [name, type] of await h.duck('describe from test_all_types()')) {
      const [table, rows] = [h.newName(), `(select "${name}" as amount from test_all_types())`];
      const refusal = await h.write({ table }, rows).then(() => undefined, String);
      if (refusal) expect.soft(refusal, String(name)).toMatch(/Refused: .*amount/s);
      else {
        written++;
        const again = `select amount::${type} from ${(await h.read({ table })).rows}`;
        expect.soft(await h.duck(`from ${rows} except all ${again}`), String(name)).toEqual([]);
      }
    }
    expect(written).toBeGreaterThan(20);
  });

  test('a single column keeps its nulls and empty texts', async () => {
    for (const values of [[null, '', null, '\\.', '', null, null], [null, 1, null], [null]]) {
      const table = h.newName();
      await h.write(
        { table },
        `(select unnest([${values.map((value) => (typeof value === 'string' ? quoted(value) : String(value)))}]) as v)`,
      );
      expect((await h.values(`select v from ${table}`)).flat()).toEqual(values);
      expect((await h.duck(`from ${(await h.read({ table })).rows}`)).flat()).toEqual(values);
    }
  });

  test('seeded texts keep their hashes across the boundaries of buffers', async () => {
    const random = seededRandom(RUN_SEED);
    const pieces = ['\t', '\b\f\v', 'n', 'N', '"', '""', ',', '\n', '\r', '\r\n', '\\', "'", ' ', 'a', '😀', '\n1,"'];
    const text = quoted(Array.from({ length: 1_500 }, () => pieces[random.int(pieces.length)]).join(''));
    const texts = `select repeat(substr(${text}, (hash(range) % 1000)::int, (hash(-range) % 1000)::int), 10) as v from range(5000)`;
    const table = h.newName();
    await h.write({ table }, `(select v, sha256(v) as hash from (${texts}))`);
    expect(
      await h.values(`select hash from ${table} where ${h.pick("encode(sha256(convert_to(v, 'utf8')), 'hex')", 'sha2(v, 256)')} <> hash`),
    ).toEqual([]);
    expect(await h.duck(`select count(*) from ${(await h.read({ table })).rows} where sha256(v) = hash`)).toEqual([['5000']]);
  });

  test('long rows arrive, and one that is too long for the memory is refused', async () => {
    const { rows } = await h.read({ query: `select repeat('a,', 5000000) as v, seq from ${h.series(4)}` });
    expect(await h.duck(`select count(*) from ${rows} where v = repeat('a,', 5000000)`)).toEqual([['4']]);
    const tooLong = `select repeat('a', 4000000 * seq) as v, repeat('a', 4000000 * seq) as w from ${h.series(4)}`;
    await expect(h.read({ query: tooLong })).rejects.toThrow(/^Refused: a row is longer than 16.*more memory/);
  });

  test.each([1, 3])('%i threads read seeded rows that are twice their memory, without spilling', async (threads) => {
    const { directory } = h.workspace;
    const { connection, close } = await openDatabase({
      threads,
      memoryMiB: 48,
      directories: [directory],
      spillDirectory: directory,
      spillMiB: 0,
    });
    h.defer(async () => close());
    const random = seededRandom(RUN_SEED);
    const lengths = Array.from({ length: 200 }, () => random.int([3, 1_000, 3_100_000][random.int(3)]!));
    const table = await h.table('n int', `values ${lengths.map((length) => `(${length})`)}`);
    const session = await h.session();
    const snapshot = await session.begin({ query: `select repeat('a', n) as v from ${table}` }, undefined);
    await session.read(snapshot, { index: 0, count: 1 }, { connection, directory }, async (query) => {
      expect((await connection.runAndReadAll(`select length(v)::int from (${query})`)).getRows().flat()).toEqual(lengths);
    });
  });
}
