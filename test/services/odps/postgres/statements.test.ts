import { text } from 'node:stream/consumers';
import pg from 'pg';
import postgres from 'postgres';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { type OpenServer, openServer } from './open-server.ts';

let server: OpenServer;
let client: pg.Client;
beforeAll(async () => {
  server = await openServer();
});
afterAll(() => server.close());
beforeEach(async () => {
  client = new pg.Client({ connectionString: server.url });
  await client.connect();
});
afterEach(() => client.end());

const rows = async (sql: string, values?: unknown[]) => (await client.query({ text: sql, values, rowMode: 'array' })).rows;
/** The results of several statements in one message. */
const commands = async (sql: string) => {
  const results = (await client.query({ text: sql, rowMode: 'array' })) as unknown as pg.QueryArrayResult[];
  return results.map(({ command, rows }) => [command, ...rows.flat()]);
};

describe('several statements in one message', () => {
  test('have a result each', async () => {
    expect(await commands("select 1; select 'a;b'; ; create table several (a int); insert into several values (1), (2)")).toEqual([
      ['SELECT', 1],
      ['SELECT', 'a;b'],
      ['CREATE'],
      ['INSERT'],
    ]);
    expect((await client.query('update several set a = 3')).rowCount).toBe(2);
  });

  test('end with the first error', async () => {
    await expect(client.query('create table first (a int); select nothing; create table second (a int)')).rejects.toMatchObject({
      code: '42703',
    });
    expect(await rows("select table_name from information_schema.tables where table_name in ('first', 'second')")).toEqual([['first']]);
  });
});

describe('an error', () => {
  test('has a code, its position in characters and a hint', async () => {
    const wrong = client.query("select '😀', pirce from games");
    await expect(wrong).rejects.toMatchObject({ code: '42703', position: '13', hint: expect.stringContaining('price') });
  });

  test('shows the position in the text of the client, not in that of the engine', async () => {
    const sql = 'select pg_catalog.pg_table_is_visible(1), wrong from pg_catalog.pg_class';
    await expect(client.query(sql)).rejects.toMatchObject({ position: String(sql.indexOf('wrong') + 1) });
  });

  test.each([
    ['selec 1', '42601'],
    ['select * from nothing', '42P01'],
    ['select nothing(1)', '42883'],
    ["select 'x'::int", '22P02'],
    ['set nothing = 1', '42704'],
    ["set client_encoding = 'latin1'", '0A000'],
    ['copy games from stdin (header match)', '0A000'],
    ['copy games to stdout (header no)', '42601'],
    ['fetch 1 from nothing', '34000'],
    ['deallocate nothing', '26000'],
  ])('of %s is %s', async (sql, code) => {
    await expect(client.query(sql)).rejects.toMatchObject({ code });
  });
});

describe('parameters', () => {
  test('have the type that the query needs', async () => {
    const sql = 'select id from games where id = $1 and price < $2 and played > $3 and name like $4 limit $5';
    expect(await rows(sql, ['7', '8.751', '2024-01-01', 'n%', 1])).toEqual([[7]]);
    expect(await rows('select id from games where id = any($1) order by id', [[1, 2]])).toEqual([[1], [2]]);
    expect(await rows('select $1, $1 || $2', ['a', 'b'])).toEqual([['a', 'ab']]);
    expect(await rows('select $1 + 1', [2])).toEqual([['3']]);
  });

  test('are compared with all their digits', async () => {
    expect(await rows('select count(*)::int from games where price = $1', ['1.25'])).toEqual([[1]]);
    expect(await rows('select count(*)::int from games where price = $1', ['1.251'])).toEqual([[0]]);
    const digits = '1234567890123456789012345678.0123456789';
    expect(await rows('select $1::decimal(38, 10)', [digits])).toEqual([[digits]]);
  });

  test('never become SQL', async () => {
    const evil = `'; drop table games; -- " $1 \\`;
    expect(await rows('select $1, $2::text[]', [evil, [evil]])).toEqual([[evil, [evil]]]);
    await client.query(`set application_name = '${evil.replaceAll("'", "''")}'`);
    expect(await rows('show application_name')).toEqual([[evil]]);
    await expect(client.query(`set timezone = '${evil.replaceAll("'", "''")}'`)).rejects.toMatchObject({ code: '0A000' });
    await client.query(`begin; declare "${evil.replaceAll('"', '""')}" cursor for select 1; commit`);
    expect(await rows('select count(*)::int from games')).toEqual([[5000]]);
  });

  test.each([
    ['a word for a number', 'select id from games where id = $1', ['x'], '22P02'],
    ['a number that is too large', 'select id from games where id = $1', ['3000000000'], '22003'],
    ['too few', 'select $1::int + $2::int', ['1'], '08P01'],
  ])('are refused: %s', async (_, sql, values, code) => {
    const other = new pg.Client({ connectionString: server.url });
    other.on('error', () => {});
    await other.connect();
    await expect(other.query(sql, values)).rejects.toMatchObject({ code });
    await other.end();
  });
});

test('tables can be named with the schema and database that clients are shown', async () => {
  expect(
    await rows('select "public"."games"."id", g.name from feitian."public".games g join public.games on g.id = games.id where g.id = 3'),
  ).toEqual([[3, 'n3']]);
});

describe('rows', () => {
  test('are read from the engine as the client asks for them', async () => {
    const sql = postgres(server.url, { max: 1 });
    const before = server.engine.rowsRead;
    let taken = 0;
    for await (const portion of sql`select range as i from range(10000000)`.cursor(100)) {
      taken += portion.length;
      if (taken === 500) break;
    }
    expect(server.engine.rowsRead - before).toBeLessThan(10_000);
    expect(await sql`select 1 as a`).toEqual([{ a: 1 }]);
    await sql.end();
  });

  test('of all types have the texts of Postgres', async () => {
    const sql = `select true::text, 0.1::float, 1e30::double, 'infinity'::double, '\\x00\\xFF'::blob, date '2024-02-29', time '10:00:00.5',
      timestamp '2024-01-01 10:00:00.25', timestamptz '2024-01-01 10:00:00+02', '0044-03-15 (BC)'::date, interval '14 months -3 days 4 hours',
      {'a': 1, 'b': [1, null]}, [date '2024-01-01', null], 170141183460469231731687303715884105727::hugeint, 1.50::decimal(4, 2), null`;
    const types = { getTypeParser: () => (value: string) => value };
    expect((await client.query({ text: sql, rowMode: 'array', types })).rows[0]).toEqual([
      'true',
      '0.1',
      '1e+30',
      'Infinity',
      '\\x00ff',
      '2024-02-29',
      '10:00:00.5',
      '2024-01-01 10:00:00.25',
      '2024-01-01 08:00:00+00',
      '0044-03-15 BC',
      '1 year 2 mons -3 days +04:00:00',
      '{"a":1,"b":[1,null]}',
      '{2024-01-01,NULL}',
      '170141183460469231731687303715884105727',
      '1.50',
      null,
    ]);
  });
});

test('notes about how files were read reach the client, unless it wants none', async () => {
  server.engine.notes.push('01/02/2024 was read as 1 February');
  const notices: unknown[] = [];
  client.on('notice', ({ severity, message }) => notices.push([severity, message]));
  await client.query('select 1');
  await client.query('set client_min_messages = warning; select 1');
  server.engine.notes.pop();
  expect(notices).toEqual([['NOTICE', '01/02/2024 was read as 1 February']]);
});

test('a client is warned once for each column whose nanoseconds it does not get', async () => {
  const warnings: string[] = [];
  client.on('notice', ({ message }) => warnings.push(message!.split(' has ')[0]!));
  const fine = "'2026-01-01 00:00:00.000000001'::timestamp_ns";
  await client.query(
    `select ${fine} as fine, [${fine}] as list, '2026-01-01'::timestamp_ns as whole, ${fine}::text as text from range(5000)`,
  );
  expect(warnings).toEqual(['the column fine', 'the column list']);
});

describe('a cursor', () => {
  test('is read in steps, with other statements between them', async () => {
    expect(
      await commands(`begin; declare c no scroll cursor for select id from games order by id; fetch 2 from c; select 'between'; fetch forward 1 in c;
        move 10 in c; fetch next from c; close c; commit`),
    ).toEqual([
      ['BEGIN'],
      ['DECLARE'],
      ['FETCH', 0, 1],
      ['SELECT', 'between'],
      ['FETCH', 2],
      ['MOVE'],
      ['FETCH', 13],
      ['CLOSE'],
      ['COMMIT'],
    ]);
  });

  test('with hold stays after the transaction', async () => {
    await client.query(
      'begin; declare kept cursor with hold for select id from games order by id; declare gone cursor for select 1; commit',
    );
    expect(await rows('fetch 2 from kept')).toEqual([[0], [1]]);
    expect(await rows('fetch all from kept')).toHaveLength(4_998);
    await expect(rows('fetch 1 from gone')).rejects.toMatchObject({ code: '34000' });
  });

  test('with hold is gone when its transaction is rolled back', async () => {
    await client.query('begin; declare lost cursor with hold for select 1; rollback');
    await expect(rows('fetch 1 from lost')).rejects.toMatchObject({ code: '34000' });
  });

  test('without hold needs a transaction', async () => {
    await expect(client.query('declare c cursor for select 1')).rejects.toMatchObject({ code: '25P01' });
  });
});

describe('a transaction', () => {
  test('accepts nothing but its end after an error', async () => {
    const prepared = { name: 'before', text: 'select 1' };
    await client.query(prepared);
    await client.query('begin');
    await expect(client.query('select nothing')).rejects.toThrow();
    await expect(client.query('select 1')).rejects.toMatchObject({ code: '25P02' });
    await expect(client.query(prepared)).rejects.toMatchObject({ code: '25P02' });
    expect((await client.query('commit')).command).toBe('ROLLBACK');
    expect(await rows('select 1')).toEqual([[1]]);
  });

  test('goes on after an error from a savepoint', async () => {
    await client.query('begin; savepoint s');
    await expect(client.query('select nothing')).rejects.toThrow();
    await client.query('rollback to savepoint s');
    expect(await rows('select 1')).toEqual([[1]]);
    await expect(client.query('release savepoint other')).rejects.toMatchObject({ code: '3B001' });
    await client.query('rollback');
  });
});

describe('copy to stdout', () => {
  const copy = async (statement: string): Promise<string> => {
    const sql = postgres(server.url, { max: 1 });
    const answer = await text(await sql.unsafe(statement).readable());
    await sql.end();
    return answer;
  };

  test.each([
    ["copy (select id, tags, null as n, E'a\\tb\\\\' as t from games limit 1) to stdout", '0\t{a,NULL,"b c"}\t\\N\ta\\tb\\\\\n'],
    ["copy (select 1 as a, 'x,\"y' as b, '' as c, null as d) to stdout with (format csv, header)", 'a,b,c,d\n1,"x,""y","",\n'],
    ["copy (select 'a;b' as a, null as b) to stdout csv delimiter ';' null 'none'", '"a;b";none\n'],
    ['copy games (id, name) to stdout with (format csv)', /^0,n0\n1,n1\n(.*\n){4998}$/],
  ])('%s', async (statement, expected) => {
    expect(await copy(statement)).toEqual(typeof expected === 'string' ? expected : expect.stringMatching(expected));
  });

  test('with binary sends the header, rows and end of the format', async () => {
    const sql = postgres(server.url, { max: 1 });
    const chunks: Buffer[] = [];
    for await (const chunk of await sql`copy (select 5::int as a, null as b) to stdout with binary`.readable()) chunks.push(chunk);
    await sql.end();
    const header = `${Buffer.from('PGCOPY\n\xff\r\n\0', 'latin1').toString('hex')}${'00'.repeat(8)}`;
    expect(Buffer.concat(chunks).toString('hex')).toBe(`${header}00020000000400000005ffffffffffff`);
  });
});

describe('settings', () => {
  test('are changed, shown and put back', async () => {
    expect(
      await commands(
        "set extra_float_digits = 3; show extra_float_digits; reset all; show extra_float_digits; set my.own to 'x'; show my.own",
      ),
    ).toEqual([['SET'], ['SHOW', '3'], ['RESET'], ['SHOW', '1'], ['SET'], ['SHOW', 'x']]);
  });

  test('discard all also closes cursors and prepared statements', async () => {
    await client.query({ name: 'kept', text: 'select 1' });
    await client.query('begin; declare c cursor with hold for select 1; commit');
    await client.query('discard all');
    await expect(client.query('deallocate kept')).rejects.toMatchObject({ code: '26000' });
    await expect(client.query('fetch 1 from c')).rejects.toMatchObject({ code: '34000' });
  });

  test('tell a client that times are in UTC, whatever it wants', async () => {
    await expect(client.query("set time zone 'Europe/Berlin'")).rejects.toMatchObject({ code: '0A000' });
    expect(await rows('show timezone')).toEqual([['UTC']]);
  });
});
