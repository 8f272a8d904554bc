/** A source gives what the server's own client shows, also after a change to what decides its rows. */
import { expect, test } from 'vitest';
import type { DatabaseSource } from '../../../../services/connections/database-contract.ts';
import { looseColumnsOf } from '../../../../services/connections/keys-contract.ts';
import { startReadOnlyMysql } from '../../../helpers/outside-databases.ts';
import type { Harness } from './harness.ts';

export function sourceTests(h: Harness): void {
  const zoned = h.pick('timestamptz', 'timestamp(6) null');
  const rowsOf = async (source: DatabaseSource, cursor?: string, list = '*'): Promise<unknown[][]> =>
    h.duck(`select ${list} from ${(await h.read(source, cursor)).rows} order by 1`);

  test("views and queries use the server's time zone", async () => {
    const table = await h.table(`at ${zoned}`, "values ('2024-03-02 23:00:00'), ('2024-03-03 01:00:00')");
    const query = `select date(at) as day, count(*) as n from ${table} group by 1`;
    await h.query(`create view ${table}_daily as ${query}`);
    for (const source of [{ query }, { table: `${table}_daily` }]) expect(await rowsOf(source)).toEqual([['2024-03-02', '2']]);
  });

  test('timestamps and cursors are exact in the hour that repeats', async () => {
    const times = Array.from({ length: 8 }, (_, i) => Date.UTC(2024, 10, 3, 4, 30 * i, 0, 250));
    const values = times.map((ms, i) => `(${i}, '${new Date(ms).toISOString().slice(0, -1)}')`);
    const table = await h.table(`id int, at ${zoned}, never ${zoned}`, `(id, at) values ${values}`);
    await h.query(`create index ${table}_at on ${table} (at); create view ${table}_all as select * from ${table}`);
    for (const relation of [{ table }, { table: `${table}_all` }, { query: `select id, max(at) as at from ${table}_all group by id` }]) {
      const source = { ...relation, since: 'at', overlapMs: 0 };
      const read = async (cursor?: string): Promise<number[]> => (await rowsOf(source, cursor, 'epoch_ms("at")')).map(Number);
      expect(await read()).toEqual(times);
      const { cursor } = await h.read(source);
      for (const first of [1, 3, 5, 7]) {
        const found = await read(cursor!.replace(/\S+/, new Date(times[first]!).toISOString()));
        expect(found.slice(first - times.length)).toEqual(times.slice(first));
        if (first === 7) expect(found).toHaveLength(1);
      }
    }
    // A column that depends on the zone is no obstacle, unless MySQL has two instants for one local time.
    const ids = h.product === 'oracle-mysql' ? [2, 5] : [2, 3, 4, 5];
    const hours = { query: `select at, extract(hour from at) as h from ${table} where id in (${ids})` };
    expect(await rowsOf(hours, undefined, 'epoch_ms("at")::double, h::int')).toEqual(ids.map((id) => [times[id], 1]));
    if (h.product !== 'oracle-mysql') return;
    const message = await h.read({ query: `select at, hour(at) from ${table}` }).then(() => 'accepted', String);
    expect(message).toMatch(/Refused: "at" has a time of the hour that repeats/);
    expect(await rowsOf({ query: `select ${message.split('that has ')[1]} as at, hour(at) from ${table}` })).toHaveLength(times.length);
  });

  const limit = (id: number): string =>
    `create function $_limit() returns int ${h.pick(`language sql as 'select ${id}'`, `deterministic return ${id}`)}`;
  const refill = "insert into $ values (0, '2020-01-01'), (1, '2020-01-01')";
  test.each([
    ['an inner view', 'view', 'create or replace view $_inner as select * from $'],
    ['a function', 'function', h.pick(limit(9).replace('create', 'create or replace'), `drop function $_limit; ${limit(9)}`)],
    ['a truncated table', 'truncated', `truncate $; ${refill}`],
    ['a swapped table', 'replaced', `alter table $ rename to $_old; alter table $_next rename to $; ${refill}`],
    ['a re-created table', 'replaced', `drop table $ cascade; create table $ (id int, at ${zoned}); ${refill}`],
    ['the time zone', 'time zone', h.pick('alter role app set timezone = 8', "set global time_zone = '+08:00'")],
  ])('a cursor ends with a change to %s, and not with one elsewhere', async (_, reason, change) => {
    const table = await h.table(`id int, at ${zoned}`, "values (1, '2020-01-01'), (2, '2020-01-01')");
    const run = (sql: string): Promise<unknown> => h.query(sql.replaceAll('$', table));
    h.defer(() => run(h.pick('alter role app reset timezone', "set global time_zone = 'SYSTEM'")));
    await run(`${limit(1)}; create view $_inner as select * from $ where id <= $_limit(); create view $_outer as select * from $_inner`);
    // A view of Postgres stays with the old table.
    const name = reason === 'replaced' && h.kind === 'postgres' ? table : `${table}_outer`;
    const queries = [`select * from ${name}`, ...(reason === 'function' ? [`select * from ${table} where id <= ${table}_limit()`] : [])];
    const sources = [{ table: name }, ...queries.map((query) => ({ query }))].map((each) => ({ ...each, since: 'at' }));
    const cursors: (string | undefined)[] = [];
    for (const source of sources) cursors.push((await h.read(source)).cursor);
    await run(`create table $_next (id int, at ${zoned}); create view $_other as select * from $; analyze ${h.pick('', 'table')} $`);
    for (const [i, source] of sources.entries()) expect(await rowsOf(source, cursors[i])).toEqual([]);
    await run(change);
    for (const [i, source] of sources.entries()) {
      const { rows, notes, warnings, cursor } = await h.read(source, cursors[i]);
      expect(notes).toEqual([expect.stringContaining(reason)]);
      expect(warnings).toEqual([expect.stringContaining('never deletes')]);
      expect(await h.duck(`select id from ${rows} order by 1`)).toEqual(await h.values(`select id from ${name} order by 1`));
      expect(await rowsOf(source, cursor)).toEqual([]);
    }
  });

  test.each(
    h.pick(
      [
        ['$_enum', 'held'],
        ['$_enum[]', '{held}'],
        ['$_domain', '{held}'],
        ['$_record', '(held)'],
      ],
      [
        ["enum('held')", 'held'],
        ["set('held')", 'held'],
      ],
    ),
  )('a cursor ends with a renamed label in %s', async (type, value) => {
    const table = h.newName();
    const next = follower(h, table, { table });
    const types = "create type $_enum as enum ('held'); create domain $_domain as $_enum[]; create type $_record as (v $_enum);";
    await next(`${h.pick(types, '')} create table $ (id int, v ${type}, at ${zoned}); insert into $ values (1, '${value}', '2020-01-01')`);
    expect((await next(h.pick("create type $_other as enum ('a')", "create table $_other (v enum('a'))"))).ids).toEqual([]);
    const { rows } = await next(h.pick("alter type $_enum rename value 'held' to 'HELD'", `alter table $ modify v ${type!.toUpperCase()}`));
    expect(await h.duck(`select v::text from ${rows}`)).toEqual([[expect.stringContaining('HELD')]]);
  });

  test('a cursor of release 0.4, which lacks the hash of the database, goes on', async () => {
    const source = { table: await h.table(`at ${zoned}`), since: 'at' };
    const [time, certainty, hashes] = (await h.read(source)).cursor!.split(' ');
    const released = `${time} ${certainty} ${hashes!.split('.').slice(0, 8).join('.')}`;
    expect(await h.read(source, released)).toMatchObject({ isIncremental: true, warnings: [] });
  });

  test('a cursor of an earlier release reads all rows', async () => {
    const read = await h.read({ table: await h.table(`at ${zoned}`), since: 'at' }, '2024-01-01T00:00:00.000Z exact 0123456789abcdef');
    expect(read).toMatchObject({ isIncremental: false, notes: [expect.stringContaining('another release')], warnings: [] });
  });

  test("the server's timeouts don't end a long read", async () => {
    const limits = h
      .pick(
        ['statement_timeout = 1000', 'idle_in_transaction_session_timeout = 1000', 'transaction_timeout = 1000'],
        ['max_statement_time = 1', 'idle_transaction_timeout = 1', 'idle_readonly_transaction_timeout = 1', 'wait_timeout = 1'],
        ['max_execution_time = 1000', 'wait_timeout = 1'],
      )
      .map((each) => `${h.pick('alter role app set', 'set global')} ${each}`)
      .join('; ');
    await h.query(limits);
    h.defer(() => h.query(limits.replace(/\d+/g, 'default')));
    const table = await h.table('id int', 'values (1), (2)');
    const idle = await h.session();
    const snapshot = await idle.begin({ table }, undefined);
    expect(
      await rowsOf({ query: `select id from ${table} where ${h.pick('length(pg_sleep(id / 2.0)::text)', 'sleep(id / 2)')} = 0` }),
    ).toEqual([[1], [2]]);
    expect(await h.duck(`from ${await h.readPart(idle, snapshot)}`)).toEqual([[1], [2]]);
  });

  test('a key ignores case only if a unique index on it does', async () => {
    if (h.kind === 'postgres') await h.query('create extension citext');
    const [caseless, exact] = h.pick(['citext', 'text'], ['varchar(9)', 'varchar(9) collate utf8mb4_bin']);
    const table = await h.table(`shop int, email ${caseless}, name ${caseless}, code ${exact} unique, primary key (shop, email)`);
    const { looseColumns } = await h.read({ table });
    const caselessOf = (key: string[]): string[] =>
      looseColumnsOf(key, looseColumns).flatMap(({ name, ignoresCase }) => (ignoresCase ? name : []));
    expect([['shop', 'Email'], ['email'], ['name'], ['code']].map(caselessOf)).toEqual([['email'], [], [], []]);
  });

  h.pick(postgresSourceTests, mysqlSourceTests)(h);
}

/** Reads with the cursor of its previous call, after some statements in which `$` is the table and `@` the user. */
function follower(h: Harness, table: string, source: DatabaseSource, url = h.server.url) {
  let cursor: string | undefined;
  return async (statements = 'select 1') => {
    await h.query(statements.replaceAll('$', table).replaceAll('@', new URL(url).username));
    const read = await h.read({ ...source, since: 'at' }, cursor, url);
    cursor = read.cursor;
    return { ...read, ids: (await h.duck(`select id from ${read.rows} order by 1`)).flat() };
  };
}

function postgresSourceTests(h: Harness): void {
  const oldRows = (): Promise<string> => h.table('id int, at timestamptz', "select generate_series(1, 4), '2020-01-01'");

  test.each(['', '_view'])('row security is a warning, and its changes end the cursor of table%s', async (suffix) => {
    const [table, url] = [await oldRows(), await h.user('pg_read_all_data', 'pg_read_all_stats')];
    const next = follower(h, table, { table: table + suffix }, url);
    const first = await next('alter table $ enable row level security; create view $_view as table $; alter view $_view owner to @');
    expect(first).toMatchObject({ ids: [], warnings: [expect.stringContaining('Row security')] });
    expect(await (await h.session(url)).warnings()).toEqual([expect.stringContaining(table)]);
    expect((await next('create policy own on $ using (id = 1)')).ids).toEqual([1]);
    expect((await next('create role $_team; create policy team on $ to $_team using (id = 2)')).ids).toEqual([]);
    expect((await next('grant $_team to @')).ids).toEqual([1, 2]);
    expect((await next("alter policy own on $ using (id::text = current_setting('app.id', true))")).ids).toEqual([2]);
    expect((await next('alter role @ set app.id = 3')).ids).toEqual([2, 3]);
    expect(await next('alter role @ bypassrls')).toMatchObject({ ids: [1, 2, 3, 4], warnings: [expect.stringContaining('never deletes')] });
    expect(await (await h.session(url)).warnings()).toEqual([]);
  });

  test('a partition ends the cursor only if it brings older rows', async () => {
    const [table, old] = [h.newName(), await oldRows()];
    const next = follower(h, table, { table });
    await next('create table $ (id int, at timestamptz) partition by list (id); create table $_a partition of $ for values in (8)');
    const recent = 'create table $_b partition of $ for values in (9); insert into $ values (9, now())';
    expect(await next(recent)).toMatchObject({ ids: [9], isIncremental: true });
    expect((await next('drop table $_b')).isIncremental).toBe(true);
    const attach = `alter table $ attach partition ${old} default`;
    expect(await next(attach)).toMatchObject({ ids: [1, 2, 3, 4], notes: [expect.stringContaining(`partition ${old}`)] });
    expect((await next()).ids).toEqual([]);
    expect((await next(`alter table $ detach partition ${old}; update ${old} set id = id + 1; ${attach}`)).ids).toEqual([2, 3, 4, 5]);
    expect((await next("truncate $; insert into $ values (8, '2020-01-01')")).ids).toEqual([8]);
  });

  test('a server that refuses the replay time or ctid, as Aurora and TimescaleDB do, is read without them', async () => {
    const [table, url] = [await oldRows(), await h.user('pg_read_all_data')];
    const functions = 'execute on function pg_last_xact_replay_timestamp, pg_control_checkpoint, tidge';
    h.defer(() => h.query(`grant ${functions} to public`));
    expect((await follower(h, table, { table }, url)(`revoke ${functions} from public`)).ids).toEqual([1, 2, 3, 4]);
    expect(await (await h.session(url)).divisibleBytes({ table })).toBe(0);
  });
}

function mysqlSourceTests(h: Harness): void {
  test('invisible columns arrive, and can be the column of since', async () => {
    const table = await h.table('id int invisible, v int, at timestamp null invisible', '(id, v) values (1, 2)');
    expect(await h.duck(`from ${(await h.read({ table, since: 'at' })).rows}`)).toEqual([[1, 2, null]]);
  });

  test('a long group_concat arrives whole after many warnings, and a value that the server drops is refused', async () => {
    const query = `select group_concat(repeat('a', 999)) as v from ${h.series(2_000)} where cast(concat(seq, 'x') as signed) > 0`;
    const session = await h.session();
    const snapshot = await session.begin({ query }, undefined);
    expect(await h.duck(`select length(v) from ${await h.readPart(session, snapshot)}`)).toEqual([['1999999']]);
    expect(snapshot.warnings).toEqual([expect.stringContaining('more warnings than the server lists')]);
    await expect(h.read({ query: "select repeat('a', 20000000) as v" })).rejects.toThrow(/^Refused: .*not sent the exact result/);
  });

  test('a view is read in full until the user may see what is below it, also in another database', async () => {
    const table = h.newName();
    const next = follower(h, table, { table }, await h.user('process on *.*', 'select on shop.*'));
    const fill = (id: number): string => `insert into $.\`é-飞\` values (${id}, '2020-01-01')`;
    await next(`create database $; create table $.\`é-飞\` (id int, at timestamp null) partition by hash (id) partitions 2; ${fill(1)};
      create view $ as select * from $.\`é-飞\``);
    expect(await next()).toMatchObject({ ids: [1], notes: [expect.stringContaining('SHOW VIEW')] });
    await next('grant show view on shop.* to @');
    expect((await next()).ids).toEqual([1]);
    await next('grant select on $.* to @');
    expect((await next()).ids).toEqual([]);
    expect((await next(`alter table $.\`é-飞\` truncate partition p0; ${fill(2)}`)).ids).toEqual([1, 2]);
  });

  test('a server that restarts with innodb_read_only accepts a login without TLS, and counts as a replica', async () => {
    const server = await startReadOnlyMysql(h.product, 'create table t (at timestamp null); insert into t values (now())');
    h.defer(server.stop);
    expect((await h.read({ table: 't', since: 'at' }, undefined, server.url)).warnings).toEqual([expect.stringContaining('replica')]);
  }, 180_000);
}
