/** Several tables in one transaction, the dry run, and what a target's server and application need. */
import { expect, test } from 'vitest';
import type { DatabaseExport, ExportedRows } from '../../../../services/connections/database-contract.ts';
import type { Harness } from './harness.ts';

export function exportTargetTests(h: Harness): void {
  const key = ['id'];
  let clock = 1e6;
  const exportOf = (table: string, columns: string, more: Partial<DatabaseExport> = {}): ExportedRows => ({
    target: { table, isIncremental: false, scope: 'job', publication: { runId: `${++clock}`, atMs: clock }, ...more },
    rows: `(select ${columns})`,
  });

  test.each(['restrict', 'cascade'])('tables with a foreign key on delete %s are replaced together, or not at all', async (action) => {
    const parent = await h.table('id int primary key', 'values (1)');
    const child = await h.table(`id int, foreign key (id) references ${parent} (id) on delete ${action}`, 'values (1)');
    const session = await h.session();
    const replace = (a: number, b: number) =>
      session.writeAll([exportOf(parent, `${a} as id`), exportOf(child, `${b} as id`)], h.workspace);
    await replace(2, 2);
    await expect(replace(3, 4)).rejects.toThrow(/^Refused: .*foreign key/);
    expect(await h.values(`select id from ${parent} union all select id from ${child}`)).toEqual([[2], [2]]);
  });

  test('a dry run creates and changes nothing', async () => {
    await h.query('create schema dry; create table dry.old (id int primary key); insert into dry.old values (1)');
    const session = await h.session();
    for (const mode of [{ key }, {}]) {
      const exports = ['dry.old', 'dry.new'].map((table) => exportOf(table, "2 as id, 'a' as v", { ...mode, addsColumns: true }));
      expect(await session.checkAll(exports, h.workspace)).toEqual([undefined, undefined]);
    }
    expect(await h.values("select table_name from information_schema.columns where table_schema = 'dry'")).toEqual([['old']]);
    expect(await h.values('select * from dry.old')).toEqual([[1]]);
  });

  test('a dry run finds a missing column, a value that would change, and each missing privilege', async () => {
    const table = h.newName();
    await h.write({ table, key }, '(select 1 as id, 1 as v)');
    const grants = [`insert on ${table}`, `update on ${table}`, 'insert on feitian_exports', 'delete on feitian_exports'];
    const check = async (given: ExportedRows, without?: string): Promise<unknown> => {
      const basic = [`select on ${table}`, 'select on feitian_exports', ...h.pick([], ['create temporary tables, references on shop.*'])];
      const session = await h.session(await h.user(...basic, ...grants.filter((grant) => grant !== without)));
      return session.checkAll([given], h.workspace);
    };
    const merge = exportOf(table, '1 as id, 2 as v', { key });
    await check(merge);
    for (const grant of grants) await expect(check(merge, grant), grant).rejects.toThrow(/^Refused: .*denied/);
    await expect(check(exportOf(table, '1 as id'))).rejects.toThrow(/^Refused: .*denied/);
    await expect(check(exportOf(h.newName(), '1 as id'))).rejects.toThrow(/^Refused: .*(denied|CREATE)/);
    await expect(check(exportOf(table, '1 as id, 1 as w', { key, addsColumns: true }))).rejects.toThrow(/must own|ALTER/);
    await expect(check(exportOf(table, '1 as id, 1 as w', { key }))).rejects.toThrow('lacks the column "w"');
    await expect(check(exportOf(table, '1 as id, 1.5 as v', { key }))).rejects.toThrow('would store');
  });

  test('a late merge needs only the documented privileges', async () => {
    const table = h.newName();
    const [late, newer] = [exportOf(table, 'unnest([1, 2]) as id, 1 as v', { key }), exportOf(table, '1 as id, 2 as v', { key })];
    await h.write(newer.target, newer.rows);
    const grants = [`select, insert, update, delete on ${table}`, 'select, insert, delete on feitian_exports'];
    await h.write(late.target, late.rows, await h.user(...grants, ...h.pick([], ['create temporary tables on shop.*'])));
    expect(await h.values(`select v from ${table} order by id`)).toEqual([[2], [1]]);
  });

  test('a key that its source has respelled is not added a second time', async () => {
    const target = { table: h.newName(), key, looseColumns: [{ name: 'id', ignoresCase: true, ignoresPadding: true, uniqueWith: [] }] };
    for (const id of ['Bob ', 'Bob ', 'Ada']) await h.write(target, `(select '${id}' as id)`);
    for (const id of ['bob ', 'Bob']) await expect(h.write(target, `(select '${id}' as id)`)).rejects.toThrow('has the key "Bob "');
  });

  test('a period is not appended a second time with a corrected parameter', async () => {
    const target = { table: h.newName(), append: true } as const;
    await h.write({ ...target, scope: 'rate=1', supersedes: ['rate=0'] }, '(select 1 as v)');
    await expect(h.write({ ...target, scope: 'rate=2', supersedes: ['rate=1'] }, '(select 2 as v)')).rejects.toThrow('other rows');
  });

  test('a period whose appended rows are gone is not skipped', async () => {
    const target = { table: h.newName(), append: true } as const;
    await h.write(target, '(select 1 as id)');
    await h.query(`delete from ${target.table}; insert into ${target.table} values (2)`);
    const message = await h.write(target, '(select 1 as id)').then(() => 'skipped', String);
    await h.query(`delete from feitian_exports where run_id = '${/run_id (\w+)/.exec(message)![1]}'`);
    expect(await h.write(target, '(select 1 as id)')).toEqual({ rows: 1, notes: [] });
  });

  test.each(h.pick(['int generated always as identity', 'serial'], ['int auto_increment']))(
    'the next id of %s follows the exported ones',
    async (type) => {
      const table = await h.table(`id ${type} primary key, v int`);
      for (const id of [1, 10, 5]) {
        await h.write({ table, key }, `(select ${id} as id, 0 as v)`);
        await h.query(`insert into ${table} (v) values (1)`);
      }
      expect(await h.values(`select id from ${table} where v = 1 order by 1`)).toEqual([[2], [11], [12]]);
      const url = await h.user(`all on ${table}`, h.pick('all on feitian_exports', 'all on shop.*'));
      expect((await h.write({ table, key }, '(select 13 as id)', url)).warnings).toEqual(
        h.pick([expect.stringContaining('sequence')], undefined),
      );
    },
  );

  test("defaults get the server's local time, and the repeated hour of autumn stays apart", async () => {
    const [zoned, local] = h.pick(['timestamptz', 'timestamp'], ['timestamp', 'datetime']);
    const table = await h.table(`id ${zoned} primary key, v int, at ${local} default now() ${h.pick('', 'on update now()')}`);
    for (const v of [0, 2])
      await h.write(
        { table, key },
        `(select '2026-11-01 05:30:00+00'::timestamptz + to_hours(range) as id, range + ${v} as v from range(2))`,
      );
    expect((await h.values(`select extract(hour from id) as hours, v from ${table} order by v`)).join(' ')).toBe('5,2 6,3');
    const plain = await h.table(`id int, at ${local} default now()`);
    await h.write({ table: plain }, '(select 1 as id)');
    for (const each of [table, plain])
      expect(await h.server.query(`select at from ${each} where at not between now() - interval '5' minute and now()`)).toHaveLength(0);
  });

  test('a new table without a key can be filled on a server that replicates', async () => {
    const setting = `set global ${h.pick('', 'innodb_force_primary_key', 'sql_require_primary_key')}`;
    await h.query(`create schema replicated; ${h.pick('create publication changes for all tables', `${setting} = on`)}`);
    h.defer(() => h.query(h.pick('drop publication changes', `${setting} = off`)));
    for (const n of [1, 2]) {
      const [session, exports] = [await h.session(), [exportOf('replicated.report', `${n} as n`)]];
      await session.checkAll(exports, h.workspace);
      await session.writeAll(exports, h.workspace);
    }
    expect(await h.values('select * from replicated.report')).toEqual([[2]]);
  });

  test.each(['123456789012345678901234567890', '0.12345678901234567890123'])('the JSON number %s is kept or refused', async (number) => {
    const table = await h.table('v json');
    const harmless = `{"b": "${number}", "a": [9007199254740993, 1.50, 1e2, -0.0, 0.000001]}`;
    await h.write({ table }, `(select '${harmless}'::json as v)`);
    const outcome = await h
      .write({ table }, `(select if(range = 450, '[${number}]', '${harmless}')::json as v from range(500))`)
      .then(async () => String(await h.values(`select concat(v) from ${table} where concat(v) like '[%'`)), String);
    expect(outcome).toContain(h.product === 'oracle-mysql' ? `would round the number ${number}` : `[${number}]`);
  });
}
