/** What the log of a table's exports decides: their order, and whether a cursor holds. */
import { expect, test } from 'vitest';
import type { DatabaseExport } from '../../../../services/connections/database-contract.ts';
import { seededRandom } from '../../../helpers/seeded-random.ts';
import { RUN_SEED, seeds } from '../../../helpers/seeds.ts';
import type { Harness } from './harness.ts';

type Row = [id: number, v: number];
const key = ['id'];
const rowsOf = (rows: Row[]): string => `(from (values ${[[0, 0], ...rows].map((row) => `(${row})`)}) as given (id, v) offset 1)`;
const range = (count: number, row: (i: number) => Row): Row[] => Array.from({ length: count }, (_, i) => row(i));
const sorted = (rows: Iterable<Row>): Row[] => [...rows].sort((a, b) => a[0] - b[0] || a[1] - b[1]);

export function exportLogTests(h: Harness): void {
  const stored = (table: string): Promise<unknown[][]> => h.values(`select id, v from ${table} order by 1, 2`);
  const at = (atMs: number) => ({ scope: `day ${atMs}`, publication: { runId: `run ${atMs}`, atMs } });
  let clock = 0;

  /** A job with a cursor. A run changes its source, checks the target and exports. It gives the reason why it has read everything. */
  function seriesOf(table: string, name: string, select = rowsOf) {
    const source = new Map<number, number>();
    let from: string | undefined;
    const next = (): DatabaseExport => ({
      table,
      key,
      ...at(++clock),
      scope: name,
      isIncremental: !!from,
      cursors: [{ name, movedBy: from }],
    });
    async function run(changes: Row[] = []): Promise<string | undefined> {
      for (const [id, v] of changes) source.set(id, v);
      const session = await h.session();
      const [reason] = await session.checkAll([{ target: next(), rows: select(changes) }], h.workspace);
      if (reason) {
        await expect(session.writeAll([{ target: next(), rows: select(changes) }], h.workspace)).rejects.toThrow(reason);
        from = undefined;
      }
      const exported = { target: { ...next(), isReread: !!reason }, rows: select(from ? changes : [...source]) };
      await session.writeAll([exported], h.workspace).finally(session.close);
      from = at(clock).publication.runId;
      return reason;
    }
    return { source, run };
  }

  test.each([
    'drop table @',
    'truncate @',
    'delete from @; insert into @ values (1, 0)',
    'drop table @; create table @ (id int primary key, v int); insert into @ select * from @_copy',
    'delete from @; insert into @ select * from @_copy',
    'truncate @; insert into @ select * from @_copy; delete from feitian_exports; insert into feitian_exports select * from @_markers',
    'truncate @; drop table feitian_exports',
    'alter table @ drop v; alter table @ add v int',
  ])('a cursor ends, also after runs that changed nothing: %s', async (statements) => {
    const table = h.newName();
    const { source, run } = seriesOf(table, 'a');
    await run(range(100, (i) => [i, 1]));
    await h.query(`create table ${table}_copy as select * from ${table}; create table ${table}_markers as select * from feitian_exports`);
    for (const changes of [[[7, 2]], [[8, 1]], []] as Row[][]) expect(await run(changes)).toBeUndefined();
    await h.query(statements.replaceAll('@', table));
    expect(await run()).toBeDefined();
    expect(await stored(table)).toEqual(sorted(source));
    expect(await run()).toBeUndefined();
    await h.query(`delete from ${table}; insert into ${table} select * from ${table}_copy`);
    expect(await run()).toContain('restored');
  });

  test("a cursor outlasts the application's writes, and series with other keys or columns, but not one with its keys", async () => {
    const table = await h.table('id int primary key, v int, w int');
    const [even, odd] = [seriesOf(table, 'even'), seriesOf(table, 'odd')];
    const wide = seriesOf(table, 'wide', (rows) => `(select id, v as w from ${rowsOf(rows)})`);
    for (const v of [1, 2]) {
      expect(await even.run(range(1_500, (i) => [2 * i, v]))).toBeUndefined();
      expect(await odd.run(range(50, (i) => [2 * i + 1, v]))).toBeUndefined();
      expect(await wide.run([[2, v]])).toBeUndefined();
      await h.query(
        `insert into ${table} values (-${v}, 0, 0); update ${table} set w = 9 where id > 2; update ${table} set v = 0 where id = 99`,
      );
    }
    expect(await odd.run([[4, 7]])).toBeUndefined();
    expect(await even.run()).toContain('overwritten');
    await h.write({ table, ...at(++clock) }, rowsOf([[1, 1]]));
    expect(await even.run()).toContain('replaced');
  });

  test.each([
    "'2026-11-01 05:30:00+00'::timestamptz + to_hours(id)",
    '9007199254740992 + id',
    "encode('é' || id)",
    '(id / 10)::float',
    "'''\\' || id",
  ])('a restore shows with the key %s', async (value) => {
    const table = h.newName();
    const { run } = seriesOf(table, 'a', (rows) => `(select ${value} as id, v from ${rowsOf(rows)})`);
    await run(range(3, (i) => [i, 1]));
    expect([await run([[1, 2]]), await run()]).toEqual([undefined, undefined]);
    await h.query(`update ${table} set v = 1`);
    expect(await run()).toContain('restored');
  });

  test('an export of release 0.3 ends a cursor, and is not overwritten by an older one', async () => {
    const table = h.newName();
    const { run } = seriesOf(table, 'a');
    await run([[1, 1]]);
    const late = at(++clock);
    await h.query(`insert into feitian_exports values ('${table}', 'hash', 'b', '${table}', 'released', ${++clock}, 1, '')`);
    await expect(h.write({ table, key, ...late }, rowsOf([[1, 0]]))).rejects.toThrow('submit the job again');
    expect([await run(), await run()]).toEqual(['was written by another export', undefined]);
  });

  test('after seeded restores and runs of other series, each run leaves all rows of its source', async () => {
    const [random, table] = [seededRandom(RUN_SEED), await h.table('id int primary key, v int')];
    const copy = await h.table('id int, v int');
    const all = [seriesOf(table, 'a'), seriesOf(table, 'b')];
    for (let round = 0; round < seeds(120); round++) {
      const [from, to] =
        [
          [table, copy],
          [copy, table],
        ][random.int(6)] ?? [];
      if (to) await h.query(`delete from ${to}; insert into ${to} select * from ${from}`);
      const which = random.int(2);
      await all[which]!.run([...new Map(range(random.int(3), () => [20 * which + random.int(22), round]))]);
      expect(await stored(table), `round ${round}`).toEqual(expect.arrayContaining([...all[which]!.source]));
    }
  });

  test('seeded exports in any order leave what they give in the order of their publications, and merges are never refused', async () => {
    const random = seededRandom(RUN_SEED);
    for (let round = 0; round < seeds(24); round++) {
      const table = await h.table('id int, v int');
      await h.query(`create index ${table}_id on ${table} (id)`);
      const onlyMerges = round % 2 === 0;
      const succeeded: { mode: object; rows: Row[] }[] = [];
      for (const times = [0, 1, 2, 3, 4]; times.length > 0; ) {
        const atMs = times.splice(random.int(times.length), 1)[0]!;
        const mode = ([{ key }, {}, { append: true }] as const)[onlyMerges ? 0 : random.int(3)]!;
        const rows = [...new Map(range(random.int(4), () => [random.int(4), random.int(3)]))];
        await h.write({ table, ...mode, ...at(atMs), ...(round % 4 === 0 && { scope: 'one' }) }, rowsOf(rows)).then(
          () => (succeeded[atMs] = { mode, rows }),
          (error) => expect([onlyMerges, error.message]).toEqual([false, expect.stringContaining('submit the job again')]),
        );
        const model = succeeded.reduce((before: Row[], { mode, rows }): Row[] => {
          if (!('key' in mode)) return 'append' in mode ? before.concat(rows) : rows;
          const updated = before.map((old) => rows.find(([id]) => id === old[0]) ?? old);
          return [...updated, ...rows.filter((row) => !updated.includes(row))];
        }, []);
        expect(await stored(table), `round ${round}`).toEqual(sorted(model));
      }
    }
  });

  test('a repeated append warns if the table has lost some of its rows, and is refused if it has lost all', async () => {
    const table = await h.table('id int, v int', 'values (9, 9)');
    const append = () => h.write({ table, append: true, ...at(++clock), scope: 'Monday' }, rowsOf(range(3, (i) => [i, 1])));
    await append();
    expect((await append()).warnings).toBeUndefined();
    await h.query(`delete from ${table} where id < 2`);
    expect((await append()).warnings).toEqual([expect.stringContaining('2 of them were changed or deleted')]);
    await h.query(`delete from ${table} where id = 2`);
    await expect(append()).rejects.toThrow('all of them were changed or deleted');
  });

  test("a late merge is refused if it shares keys with another cursor's newer changes, which stand for all its rows", async () => {
    const table = h.newName();
    const { source, run } = seriesOf(table, 'a');
    await run(range(2, (i) => [i, 1]));
    const late = { table, key, ...at(++clock), cursors: [{ name: 'b' }] };
    await run([[1, 2]]);
    await expect(h.write(late, rowsOf(range(2, (i) => [i, 9])))).rejects.toThrow('submit the job again');
    await h.write(late, rowsOf([[5, 9]]));
    expect(await stored(table)).toEqual(sorted([...source, [5, 9]]));
  });

  test('a late merge is refused if a newer one has written only some of its columns', async () => {
    const table = await h.table('id int primary key, v int, w int');
    await h.write({ table, key, ...at(2) }, rowsOf([[1, 2]]));
    await expect(h.write({ table, key, ...at(1) }, '(select 1 as id, 1 as v, 1 as w)')).rejects.toThrow('submit the job again');
    await h.write({ table, key, ...at(1) }, '(select 1 as id, 1 as w)');
    expect(await h.values(`select * from ${table}`)).toEqual([[1, 2, 1]]);
  });
}
