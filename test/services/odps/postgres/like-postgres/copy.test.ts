import { once } from 'node:events';
import pg from 'pg';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { seededRandom } from '../../../../helpers/seeded-random.ts';
import { type Servers, startServers } from './compare.ts';

let servers: Servers;
let postgres: pg.Client;
let feitian: pg.Client;

async function connect(url: string): Promise<pg.Client> {
  const client = new pg.Client({ connectionString: url, options: '-c timezone=UTC' }).on('error', () => {});
  // A real can have several shortest texts.
  client.setTypeParser(pg.types.builtins.FLOAT4, (text) => Math.fround(Number(text)));
  await client.connect();
  return client;
}

beforeAll(async () => {
  servers = await startServers();
  [postgres, feitian] = [await connect(servers.postgresUrl), await connect(servers.feitianUrl)];
});
afterAll(async () => {
  await Promise.all([postgres?.end(), feitian?.end()]);
  await servers?.stop();
});

interface Wire {
  sendCopyFromChunk(data: Buffer): void;
  endCopyFrom(): void;
  sendCopyFail(reason: string): void;
  stream: { end(): void };
}

/** @returns the number of rows, or the SQLSTATE */
function copyIn(client: pg.Client, sql: string, data: Buffer, end = (wire: Wire): unknown => wire.endCopyFrom()): Promise<unknown> {
  const handleCopyInResponse = (wire: Wire): void => {
    for (let at = 0; at < data.length; at += 8_191) wire.sendCopyFromChunk(data.subarray(at, at + 8_191));
    end(wire);
  };
  return once(client.query(Object.assign(new pg.Query(sql), { handleCopyInResponse })), 'end').then(
    ([{ rowCount }]) => rowCount,
    (error) => error.code,
  );
}

async function copyOut(client: pg.Client, sql: string): Promise<Buffer> {
  const chunks: Buffer[] = [];
  await once(
    client.query(Object.assign(new pg.Query(sql), { handleCopyData: ({ chunk }: { chunk: Buffer }) => chunks.push(Buffer.from(chunk)) })),
    'end',
  );
  return Buffer.concat(chunks);
}

const inBoth = <T>(work: (client: pg.Client) => Promise<T>): Promise<T[]> => Promise.all([postgres, feitian].map(work));
const recreate = (columns: string) => inBoth((client) => client.query(`drop table if exists t; create table t (${columns})`));
const rowsOf = async (client: pg.Client) => (await client.query('select * from t')).rows;

test.for(['format text', 'format csv, header', "format csv, delimiter ';', quote '''', escape '\\', null 'NA'", 'format binary'])(
  'what Postgres writes with %s is loaded unchanged',
  { timeout: 120_000 },
  async (options) => {
    await recreate(
      'i bigint, s text, f float, r real, n numeric(12, 3), o bool, d date, z timestamptz, v interval, b bytea, l text[], u uuid, j json',
    );
    await postgres.query(String.raw`insert into t select i * 9007199254741, s, sin(i) * 10 ^ (i % 30), sin(i) * 10 ^ (i % 20), i / 7.0, nullif(i % 3, 0) = 1, date '2000-01-01' - i::int * 300,
        to_timestamp(i * 1e5 + 0.25), i * interval '1 day 1 s', convert_to(s, 'utf8'), array[s, null], md5(s)::uuid, to_json(s)
      from generate_series(0::bigint, 2999) i, lateral (select nullif(substr(E'NA\\N\\.\n\r\n\t",; ''中😀{}', i::int % 19, i::int % 7), ',')) x(s)`);
    expect(await copyIn(feitian, `copy t from stdin (${options})`, await copyOut(postgres, `copy t to stdout (${options})`))).toBe(3_000);
    expect(await rowsOf(feitian)).toEqual(await rowsOf(postgres));
  },
);

test.for(['', 'csv', "csv escape '\\'", '(format csv, force_null (a), force_not_null (b))'])(
  'random lines have the outcome that they have in Postgres: %j',
  { timeout: 120_000 },
  async (options) => {
    const random = seededRandom(options.length);
    const pieces = ['a', 'é', ' ', '""', '"x,\ty"', '\\\\', '\\N', '\\101', '\\x4', '\\n', '\\"', '"', '\n'];
    const value = () => Array.from({ length: random.int(3) }, () => pieces[random.int(pieces.length)]).join('');
    await recreate('a text, b text, c int default 5');
    for (let i = 0; i < 30; i++) {
      const data = Buffer.from(value() + (options ? ',' : '\t') + value() + '\n'.repeat(random.int(2)));
      const [expected, actual] = await inBoth((client) => copyIn(client, `copy t (a, b) from stdin ${options}`, data));
      expect(actual, JSON.stringify(String(data))).toBe(expected);
    }
    expect(await rowsOf(feitian)).toEqual(await rowsOf(postgres));
  },
);

test('other spellings of values mean what they mean in Postgres', async () => {
  await recreate('t timestamp, z timestamptz, h time, b bool, i int, v interval');
  const data = Buffer.from('2026-01-01T10:00:00+02,2026-01-01T10:00:00+02,10:00:00+02,yes, +1 ,1 mon 02:00:00\n');
  expect(await inBoth((client) => copyIn(client, 'copy t from stdin csv', data))).toEqual([1, 1]);
  expect(await rowsOf(feitian)).toEqual(await rowsOf(postgres));
});

test('a file with a byte order mark, Windows line ends and an end marker is loaded', async () => {
  await recreate('a text');
  expect(await copyIn(feitian, 'copy t from stdin csv', Buffer.from('\ufeffx\r\n\r\n""\r\n\\.\r\n'))).toBe(3);
  expect(await rowsOf(feitian)).toEqual([{ a: 'x' }, { a: null }, { a: '' }]);
});

test.for<[string, string, string | undefined, ((wire: Wire) => unknown)?]>([
  ['has a value that does not fit', '1.5\tx\n', '22000'],
  ['is not UTF-8', '1\t\xe9\n', '22021'],
  ['continues after the end marker', '\\.\n1\tx\n', '22P04'],
  ['the client gives up', '', '57014', (wire) => wire.sendCopyFail('no')],
  ['is cut off after a stored batch', `1\t${'x'.repeat(1 << 20)}\n`.repeat(70), undefined, (wire) => wire.stream.end()],
  ['meets a change of type', '', '40001', (wire) => feitian.query('alter table t alter a type text').then(() => wire.endCopyFrom())],
])('a load that %s leaves nothing', { timeout: 120_000 }, async ([, data, code, end]) => {
  await recreate('a int, b text');
  const files = async () => (await servers.odps.pangu.glob('/.odps/tables/**')).length;
  const [client, before] = [await connect(servers.feitianUrl), await files()];
  expect(await copyIn(client, 'copy t from stdin', Buffer.from(`1\tx\n${data}`, 'latin1'), end)).toBe(code);
  expect(await rowsOf(code ? client : feitian)).toEqual([]);
  await client.end();
  await expect.poll(async () => [await servers.odps.stored(), await files()], { timeout: 30_000 }).toEqual([[], before]);
});
