import { expect, test } from 'vitest';
import { seededRandom } from '../../../helpers/seeded-random.ts';
import { RUN_SEED, seeds } from '../../../helpers/seeds.ts';
import { exportLogTests } from './export-log.suite.ts';
import { exportTargetTests } from './export-targets.suite.ts';
import type { Harness } from './harness.ts';
import { startProxy } from './proxy.ts';

export function exportTests(h: Harness): void {
  const rowsOf = (values: string): string => `(values ${values}) as given (id, v)`;
  const [ONE, TWO] = [rowsOf("(1, 'a')"), rowsOf("(1, 'b'), (2, 'c')")];
  const stored = async (table: string): Promise<string> => (await h.values(`select * from ${table} order by 1, 2`)).join(' ');
  const publication = { runId: 'run', atMs: 1 };
  const key = ['id'];

  exportLogTests(h);
  exportTargetTests(h);

  test('concurrent attempts create the tables and append once', async () => {
    await h.query('create schema fresh');
    const target = { table: 'fresh.events', append: true, publication } as const;
    expect(await Promise.all([1, 2, 3, 4].map(() => h.write(target, TWO)))).toEqual(Array(4).fill({ rows: 2, notes: [] }));
    expect(await stored(target.table)).toBe('1,b 2,c');
  });

  test('a retry after a lost reply to the commit adds nothing', async () => {
    let sent = '';
    const { url } = await startProxy(h, (block, isReply) => {
      if (!isReply) sent += block;
      return isReply && /insert into \S*feitian_exports.*commit/s.test(sent);
    });
    const target = { table: h.newName(), append: true, publication } as const;
    await expect(h.write(target, TWO, url)).rejects.toThrow(/^Unavailable/);
    expect(await stored(target.table)).toBe('1,b 2,c');
    expect(await h.write(target, TWO)).toEqual({ rows: 2, notes: [] });
    expect(await stored(target.table)).toBe('1,b 2,c');
  });

  test('seeded exports that are cut at any point write all or nothing, and their retries match a model', async () => {
    const random = seededRandom(RUN_SEED);
    const table = await h.table('id int, v int');
    await h.query(`create index ${table}_id on ${table} (id)`);
    let blocksLeft = 0;
    const { url } = await startProxy(h, () => blocksLeft-- === 0);
    let model: [id: number, v: number][] = [];
    for (let round = 0; round < seeds(64); round++) {
      const ids = [...new Set([random.int(9), random.int(9), random.int(9)])];
      const mode = ([{}, { key }, { append: true }] as const)[random.int(3)]!;
      const before = model.join(' ');
      const added = ids.filter((id) => !('key' in mode && model.some(([old]) => old === id)));
      if ('key' in mode) model = model.map(([id, v]) => [id, ids.includes(id) ? round : v]);
      else if (!('append' in mode)) model = [];
      model = [...model, ...added.map((id): [number, number] => [id, round])].sort((a, b) => a[0] - b[0] || a[1] - b[1]);
      const target = { table, ...mode, scope: `period ${round}`, publication };
      const rows = rowsOf(ids.map((id) => `(${id}, ${round})`).join());
      blocksLeft = random.int(240);
      await h.write(target, rows, url).catch((error) => expect(error.message).toMatch(/^Unavailable/));
      expect([before, model.join(' ')]).toContain(await stored(table));
      await h.write(target, rows);
      expect(await stored(table)).toBe(model.join(' '));
    }
  });

  test('a connection that is cut while rows are loaded changes nothing', async () => {
    let bytes = 0;
    const { url } = await startProxy(h, (block) => (bytes += block.length) > 500_000);
    const table = await h.table('id int, v text', "values (1, 'a')");
    await expect(h.write({ table }, "(select 1 as id, repeat('a', 100) as v from range(100000))", url)).rejects.toThrow(/^Unavailable/);
    expect(await stored(table)).toBe('1,a');
  });

  test('an older publication does not overwrite a newer one, even an empty one', async () => {
    const table = h.newName();
    for (const [rows, expected] of [
      [TWO, '1,b 2,c'],
      [undefined, ''],
    ]) {
      await h.write({ table }, rows);
      expect(await h.write({ table, publication }, ONE)).toEqual({ rows: 0, notes: [expect.stringContaining('a later run')] });
      expect(await stored(table)).toBe(expected);
    }
  });

  test('a period is appended once, and other rows for it are refused', async () => {
    const target = { table: h.newName(), append: true } as const;
    await h.write(target, `(from ${TWO} limit 0)`);
    await h.write(target, TWO);
    expect(await h.write(target, `(select v, id from ${TWO} order by id desc)`)).toEqual({
      rows: 0,
      notes: [expect.stringContaining('same rows')],
    });
    await expect(h.write(target, rowsOf("(1, 'c'), (2, 'b')"))).rejects.toThrow(/^Refused: an earlier run has written other rows/);
    await h.write({ ...target, scope: 'next day' }, ONE);
    expect(await stored(target.table)).toBe('1,a 1,b 2,c');
  });

  test.each(['drop table $', 'drop table $; create table $ (id int, v text)', 'truncate $'])(
    'markers end with their rows: %s',
    async (statements) => {
      const target = { table: h.newName(), append: true, publication } as const;
      const appendBoth = (): Promise<unknown> => h.write(target, ONE).then(() => h.write({ ...target, scope: 'next day' }, TWO));
      await appendBoth();
      await h.query(statements.replaceAll('$', target.table));
      await expect(h.write({ table: target.table, key, isIncremental: true }, ONE)).rejects.toThrow(/only the recent changes/);
      await appendBoth();
      expect(await stored(target.table)).toBe('1,a 1,b 2,c');
    },
  );

  test('a new table gets a primary key that tells all texts apart, and names stay text', async () => {
    const name = 'O\'d.d `"?$1\\ 飞';
    const table = `"${name.replaceAll('"', '""')}"`;
    for (const v of [1, 2])
      await h.write({ table, key: [name], scope: name }, `(select unnest(['a', 'A', 'a ', 'á']) as ${table}, ${v} as v)`);
    expect(await h.duck(`select count(distinct ${table})::int, sum(v)::int from ${(await h.read({ table })).rows}`)).toEqual([[4, 8]]);
    await expect(h.write({ table, append: true }, `(select 'a' as ${table})`)).rejects.toThrow(/^Refused: .*duplicate/i);
  });

  test('keys that a collation would merge are refused', async () => {
    if (h.kind === 'postgres')
      await h.query("create collation caseless (provider = icu, locale = '@colStrength=secondary', deterministic = false)");
    const table = await h.table(`id varchar(9) collate ${h.pick('caseless', 'utf8mb4_general_ci')} primary key, v int`, "values ('a', 1)");
    for (const values of ["('A', 2)", "('b', 2), ('B', 3)"])
      await expect(h.write({ table, key }, rowsOf(values))).rejects.toThrow(/^Refused: the table can't tell the key/);
    await h.write({ table, key }, rowsOf("('a', 2)"));
    expect(await stored(table)).toBe('a,2');
  });

  test('a merge keeps other columns, and overwrites no row of another unique index', async () => {
    const id = `id int ${h.pick('generated always as identity', 'auto_increment')} primary key`;
    const table = await h.table(`${id}, v varchar(9) unique, other int default 7`, "(v, other) values ('a', 8)");
    await h.write({ table, key }, rowsOf("(0, 'z'), (1, 'b')"));
    await expect(h.write({ table, key }, rowsOf("(1, 'c'), (2, 'z')"))).rejects.toThrow(/^Refused: .*duplicate/i);
    expect(await stored(table)).toBe('0,z,7 1,b,8');
  });

  test('new columns are added only on request', async () => {
    const table = await h.table('id int primary key', 'values (1), (3)');
    await expect(h.write({ table, key }, TWO)).rejects.toThrow(/^Refused: .*lacks the column "v"/);
    await h.write({ table, key, addsColumns: true }, TWO);
    expect(await stored(table)).toBe('1,b 2,c 3,');
  });

  test.each(['cascade', 'set null', 'restrict'])('a replace leaves the rows of a table with on delete %s', async (action) => {
    const table = await h.table('id int primary key, v text', "values (1, 'a')");
    const child = await h.table(`id int, v int, foreign key (id) references ${table} (id) on delete ${action}`, 'values (1, 1)');
    await expect(h.write({ table }, TWO)).rejects.toThrow(new RegExp(`^Refused: .*${child}`));
    await h.write({ table, key }, TWO);
    expect(await stored(child)).toBe('1,1');
  });

  test('the documented privileges are enough, and show the foreign keys of other tables', async () => {
    const table = h.newName();
    await h.write({ table, key }, ONE);
    const grants = [`select, insert, update, delete on ${table}`, 'select, insert, delete on feitian_exports'];
    const url = await h.user(...grants, ...h.pick([], ['create temporary tables on shop.*']));
    await h.write({ table, key }, TWO, url);
    if (h.kind === 'mysql') {
      await expect(h.write({ table }, ONE, url)).rejects.toThrow(/^Refused: .*grant it REFERENCES/);
      await h.query(`grant references on shop.* to ${new URL(url).username}`);
    }
    await h.write({ table }, ONE, url);
    expect(await stored(table)).toBe('1,a');
    await h.table(`id int, foreign key (id) references ${table} (id) on delete cascade`);
    await expect(h.write({ table }, TWO, url)).rejects.toThrow(/by a foreign key/);
  });

  test('a view and a name that is too long are refused, and nothing creates no table', async () => {
    await h.query(`create view seen as select * from ${await h.table('id int, v text')}`);
    await expect(h.write({ table: 'seen' }, ONE)).rejects.toThrow(/^Refused: seen is/);
    await expect(h.write({ table: h.newName() }, `(select 1 as ${'n'.repeat(65)})`)).rejects.toThrow(/^Refused: .*long/);
    expect(await h.write({ table: h.newName() }, undefined)).toEqual({ rows: 0, notes: [expect.stringContaining('not created')] });
  });
}
