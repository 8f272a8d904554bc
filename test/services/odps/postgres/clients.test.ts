import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import postgres from 'postgres';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { messageOf } from '../../../../services/base/errors.ts';
import { silentLogger } from '../../../../services/base/log.ts';
import { type PostgresServer, servePostgres } from '../../../../services/odps/postgres/serve-postgres.ts';
import { isInstalled } from '../../../helpers/programs.ts';
import { lacks } from '../../../helpers/requirements.ts';
import { type EngineUnderTest, ROOT, startEngine } from '../engine/engine-under-test.ts';
import { GAMES } from './open-server.ts';
import { pythonPackages } from './python-packages.ts';

/** Real clients, with tables and files in Pangu. What each needs is installed by `.ci/run`; without it, its tests are skipped. */
const run = promisify(execFile);
const USER = { ...ROOT, name: 'ann', secret: 'secret' };
let odps: EngineUnderTest;
let server: PostgresServer;
let url: string;
beforeAll(async () => {
  odps = await startEngine();
  await odps.ask(GAMES);
  await odps.pangu.writeFile('/days.csv', 'day,code\n01/02/2024,007\n');
  server = await servePostgres({
    engine: odps.engine,
    findUser: async (name) => (name === USER.name ? USER : undefined),
    measure: (prepare) => prepare(),
    log: silentLogger,
  });
  url = `postgres://ann:secret@${server.address}/feitian`;
});
afterAll(async () => {
  await server?.stop();
  await odps?.stop();
});

describe('files and tables', () => {
  let sql: postgres.Sql;
  beforeAll(async () => {
    sql = postgres(url, { max: 1, onnotice: () => {} });
    await odps.pangu.writeFile('/codes.csv', 'zip,part,sim\n007,12E4,89490200001234567801\n01234,1E2,89490200001234567802\n');
  });
  afterAll(() => sql.end());

  test('keep leading zeros, codes that look like numbers, and ids of 20 digits', async () => {
    const codes = { zip: '007', part: '12E4', sim: '89490200001234567801' };
    expect([...(await sql`select * from 'pangu://test/codes.csv' where part = '12E4'`)]).toEqual([codes]);
    await sql`create table codes as from 'pangu://test/codes.csv'`;
    expect([...(await sql`select * from codes where zip = '007'`)]).toEqual([codes]);
    await sql`drop table codes`;
  });

  test('are not read from the default schema by a client that asks for another one', async () => {
    const other = postgres(url, { max: 1, connection: { options: '-c search_path=eu' } });
    await expect(other`from games limit 1`).rejects.toMatchObject({ code: '42P01' });
    await other.end();
  });

  test('get no numeric parameter that would be rounded', async () => {
    const numeric = (text: string) => sql.typed(text, 1700);
    await expect(sql`select ${numeric('0.1234567890123456789')} as n`).rejects.toMatchObject({ code: '22003' });
    await sql`create table noted (s text)`;
    await sql`insert into noted values (${numeric('1.50')})`;
    expect([...(await sql`from noted`)]).toEqual([{ s: '1.50' }]);
    await sql`drop table noted`;
  });

  test('explain is answered with lines of text', async () => {
    const result = await sql.unsafe('explain select * from games where id = 4');
    expect(result.command).toBe('EXPLAIN');
    expect(result.map((row) => row['QUERY PLAN'])).toContain('runs in this service');
  });

  test.each([
    "played::date = '2024-03-05'",
    "played >= date '2024-03-05' and played < date '2024-03-06'",
    "played between '2024-03-05T00:00:00Z' and '2024-03-05T23:59:59.999999999Z'",
  ])('have the rows of one day: %s', async (filter) => {
    expect([...(await sql.unsafe(`select id from games where ${filter}`))]).toEqual([{ id: 4 }]);
  });
});

describe.skipIf(lacks('psql'))('psql', () => {
  const psql = (...commands: string[]) => run('psql', [url, '--no-psqlrc', '-At', ...commands.flatMap((command) => ['-c', command])]);

  test.for([
    ['\\dt', 'public|games|table|user/root\n'],
    ['\\l', 'feitian|ann|UTF8|C|C||libc|\n'],
    ['\\d games', 'id|integer|||\nname|text|||\nprice|numeric(10,2)|||\nplayed|timestamp without time zone|||\ntags|text[]|||\n'],
    ['\\dn', 'public|ann\n'],
    ['select name, price from games where id = 2', 'n2|2.50\n'],
    ['\\copy (select id, name from games limit 2) to stdout with (format csv, header)', 'id,name\n0,n0\n1,n1\n'],
  ])('%s', async ([command, expected]) => {
    expect((await psql(command!)).stdout).toBe(expected);
  });

  test('shows how a file was read', async () => {
    const { stdout, stderr } = await psql("select code from 'pangu://test/days.csv'");
    expect([stdout, stderr]).toEqual([
      '007\n',
      expect.stringMatching(/^NOTICE: {2}day: text, because "01\/02\/2024" .* can be 1 February or 2 January/),
    ]);
  });

  test('shows where the error is', async () => {
    await expect(psql('select nothing from games')).rejects.toThrow(/LINE 1: select nothing from games\n {15}\^\nHINT/);
  });
});

describe('Python', () => {
  let results: Record<string, unknown> = {};
  let missing: string | undefined;
  beforeAll(async () => {
    const packages = await pythonPackages('psycopg[binary]', 'asyncpg', 'sqlalchemy', 'pandas').catch((error) => {
      missing = `no packages for Python: ${messageOf(error)}`;
    });
    if (!packages) return;
    const script = fileURLToPath(new URL('clients.py', import.meta.url));
    const { stdout } = await run('python3', [script], { env: { ...process.env, PYTHONPATH: packages, DATABASE_URL: url } });
    results = JSON.parse(stdout);
  });

  const game = [7, 'n7', '8.75', '2024-03-08 10:00:00', ['a', null, 'b c']];
  const columns = ['id INTEGER', 'name TEXT', 'price NUMERIC(10, 2)', 'played TIMESTAMP', 'tags ARRAY'];
  const all: Record<string, unknown> = {
    parameters: [1, "x'", '2024-01-02', '1.50', [1, 2]],
    binary: [
      ...[
        1,
        'n1',
        '1.25',
        '2024-03-02 10:00:00',
        ['a', null, 'b c'],
        true,
        1.5,
        '1 day, 0:00:00',
        '01',
        '12345678901234567890123456789012345678',
      ],
      ...['2024-01-01 00:00:00+00:00', { a: 1 }, '10:00:00', '2024-01-01'],
    ],
    server_cursor: 5000,
    cursor_with_hold: [[0], [1], [2], [3]],
    copy_binary: [
      [0, 'n0', '0.00'],
      [1, 'n1', '1.25'],
    ],
    pipeline: [0, 1, 2],
    inspect: [['games'], columns, [], []],
    data_frames: [5000, 25, '2024-03-05 10:00:00', 5],
    with_asyncpg: [game, [1, 2], 5000, ['timeout', 1]],
    cancel: ['57014', 1],
    schemas: [['eu', 'information_schema', 'public'], ['games'], ['games'], [1, 2]],
    changed_table: [{ a: 77, b: '0.1234567890123456789012345' }, { b: 'abcdefgh', a: 1.5, c: 1.5 }, -3600],
    failed_replace: [[1, 2], { m: [5] }],
    read_only: ['serializable', '25006'],
  };

  test.for(Object.entries(all))('%s', ([name, expected], { skip }) => {
    skip(lacks('Python drivers for Postgres', missing === undefined), missing);
    expect(results[name]).toEqual(expected);
  });
});

describe('JDBC', () => {
  const driver = ['/usr/share/java/postgresql.jar'].find(existsSync);
  let lines: string[] = [];
  beforeAll(async () => {
    if (!driver || !isInstalled('java')) return;
    const script = fileURLToPath(new URL('jdbc.java', import.meta.url));
    const env = { ...process.env, JDBC_URL: `jdbc:postgresql://${server.address}/feitian?user=ann&password=secret` };
    lines = (await run('java', ['-Duser.timezone=Europe/Berlin', '-cp', driver, script], { env })).stdout.trim().split('\n');
  });

  test('lists tables, reads in steps, ends queries and gets values as they are', ({ skip }) => {
    skip(lacks('Java with the JDBC driver of Postgres', driver !== undefined && isInstalled('java')));
    expect(lines).toEqual([
      'getTables: [games TABLE]',
      'getColumns: [id int4, name text, price numeric, played timestamp, tags _text]',
      'fetch size: 5000',
      'timeout: 57014, then [1]',
      'parameters: [1 1.25 2024-03-02 10:00:00]',
      expect.stringMatching(/^warning: day: text, because "01\/02\/2024"/),
      'transactions: [5000] after a rollback, 25006 when read-only',
    ]);
  });
});
