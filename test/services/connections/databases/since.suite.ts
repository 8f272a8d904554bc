import { expect, test } from 'vitest';
import { HOUR_MS } from '../../../../services/base/units.ts';
import type { DatabaseSource } from '../../../../services/connections/database-contract.ts';
import { eventually } from '../../../helpers/eventually.ts';
import { seededRandom } from '../../../helpers/seeded-random.ts';
import { RUN_SEED } from '../../../helpers/seeds.ts';
import type { Harness } from './harness.ts';

export function sinceTests(h: Harness): void {
  const [zoned, now] = h.pick(['timestamptz', 'now()'], ['timestamp(6) null', 'now(6)']);
  const ago = (minutes: number): string => `${now} - interval '${minutes}' minute`;
  const sourceOf = async (type = zoned): Promise<{ table: string; since: string }> => ({
    table: await h.table(`id int, at ${type}`),
    since: 'at',
  });
  /** Each row's id is its age in minutes. */
  const insert = (table: string, ...ages: number[]): Promise<unknown> =>
    h.query(`insert into ${table} values ${ages.map((age) => `(${age}, ${ago(age)})`)}`);
  const idsOf = async (source: DatabaseSource, cursor?: string, url?: string): Promise<unknown[]> =>
    (await h.duck(`select id from ${(await h.read(source, cursor, url)).rows} order by id`)).flat();

  test('seeded slow writers lose no row, while the largest time seen would', async () => {
    const random = seededRandom(RUN_SEED);
    const table = await h.table(`id int primary key, version int, at ${zoned}`, `values (-1, 0, ${ago(5)})`);
    // The slowest transaction outlasts the cursor's margin.
    const writers = await Promise.all([0, 300, 1_500, 5_000].map(async (holdMs) => ({ holdMs, commitMs: 0, ...(await h.client()) })));
    const [copy, naiveCopy] = [new Map<unknown, unknown>(), new Map<unknown, unknown>()];
    let [cursor, largest]: (string | undefined)[] = [undefined, '2000-01-01'];
    const run = async (): Promise<void> => {
      const read = await h.read({ table, since: 'at', overlapMs: 0 }, cursor);
      const rows = await h.duck(`select id, version from ${read.rows}`);
      expect(rows.some(([id]) => id === -1)).toBe(cursor === undefined);
      for (const [id, version] of rows) copy.set(id, version);
      cursor = read.cursor;
      for (const [id, version, at] of await h.values(`select id, version, concat(at) from ${table} where at >= '${largest}' order by at`)) {
        naiveCopy.set(id, version);
        largest = String(at);
      }
    };
    for (let [round, endMs] = [0, Date.now() + 6_500]; round < 4 || Date.now() < endMs; round++) {
      for (const [i, writer] of writers.entries()) {
        if (Date.now() >= writer.commitMs) {
          await writer.query('commit; begin');
          writer.commitMs = Date.now() + writer.holdMs * (1 + random.next() / 5);
        }
        await writer.query(`insert into ${table} values (${4 * round + i}, 0, ${now})`);
        if (round > 0)
          await writer.query(`update ${table} set version = version + 1, at = ${now} where id = ${4 * (1 + random.int(round)) + i}`);
      }
      await run();
    }
    for (const writer of writers) await writer.query('commit');
    await run();
    const source = new Map((await h.values(`select id, version from ${table}`)) as [unknown, unknown][]);
    expect(copy).toEqual(source);
    expect(naiveCopy).not.toEqual(source);
  });

  test('old rows are left out, except those without a time and those in the overlap', async () => {
    const source = await sourceOf();
    const { cursor, notes, isIncremental } = await h.read(source);
    expect({ notes, isIncremental }).toEqual({ notes: [], isIncremental: false });
    await insert(source.table, 0, 30, 90);
    await h.query(`insert into ${source.table} values (-1, null)`);
    expect(await idsOf(source, cursor)).toEqual([-1, 0]);
    expect(await idsOf({ ...source, overlapMs: HOUR_MS }, cursor)).toEqual([-1, 0, 30]);
  });

  test("a user who can't see other transactions gets an overlap, until the advised grant", async () => {
    const source = await sourceOf();
    const url = await h.user(`select on ${source.table}`);
    const { cursor, notes, warnings } = await h.read(source, undefined, url);
    expect(warnings).toEqual(notes);
    expect(notes).toEqual([expect.stringMatching(/(pg_read_all_stats|PROCESS).*overlap of 1 hour/)]);
    await insert(source.table, 0, 30, 90);
    expect(await idsOf(source, cursor, url)).toEqual([0, 30]);
    await h.query(`grant ${h.pick('pg_read_all_stats', 'process on *.*')} to ${new URL(url).username}`);
    // Until now, MySQL has also hidden whether the table was truncated.
    expect(await idsOf(source, cursor, url)).toEqual(h.pick([0, 30], [0, 30, 90]));
    expect(await h.read(source, (await h.read(source, cursor, url)).cursor, url)).toMatchObject({ notes: [], isIncremental: true });
  });

  test("a column without a zone may be in any zone, or with an overlap in the server's", async () => {
    const setZone = (hours: string): Promise<unknown> =>
      h.query(h.pick(`alter role app set timezone = -${hours}`, `set global time_zone = '-${hours}:00'`));
    await setZone('5');
    h.defer(() => h.query(h.pick('alter role app reset timezone', "set global time_zone = 'SYSTEM'")));
    const source = await sourceOf(h.pick('timestamp(0)', 'datetime'));
    const { cursor, notes } = await h.read(source);
    expect(String(notes)).toContain('overlap by 12 hours');
    await insert(source.table, 0, 300, 720, 730);
    expect(await idsOf(source, cursor)).toEqual([0, 300, 720]);
    expect(await idsOf({ ...source, overlapMs: 0 }, cursor)).toEqual([0, 300]);
  });

  test('a date column reads the whole day again', async () => {
    const source = { ...(await sourceOf('date')), overlapMs: 0 };
    const { cursor } = await h.read(source);
    await insert(source.table, 0, 3_000);
    expect(await idsOf(source, cursor)).toEqual([0]);
  });

  test('a prepared transaction holds the cursor', async () => {
    const source = await sourceOf();
    const { cursor } = await h.read(source);
    const write = `insert into ${source.table} values (1, ${ago(90)})`;
    await h.server.query(h.pick(`begin; ${write}; prepare transaction 'x'`, `xa start 'x'; ${write}; xa end 'x'; xa prepare 'x'`));
    await eventually(async () => expect((await h.read(source, cursor)).cursor).toBe(cursor), 5_000);
    const first = await h.read(source);
    await h.query(h.pick("commit prepared 'x'", "xa commit 'x'"));
    expect(await idsOf(source, first.cursor)).toEqual([1]);
  });

  test('the cursor of a copy that lags stays at its latest row', async () => {
    const { table, since } = await sourceOf();
    await insert(table, 600, 900);
    await h.query(h.pick(`create materialized view lagging as table ${table}`, 'set global read_only = 1'));
    const source = { table: h.pick('lagging', table), since };
    const { cursor } = await h.read(source);
    await insert(table, 500);
    await h.query(h.pick('refresh materialized view lagging', 'set global read_only = 0'));
    expect(await idsOf(source, cursor)).toEqual([500, 600]);
  });

  test('all rows are read if the columns or the query have changed, or the clock is before the cursor', async () => {
    const source = await sourceOf();
    const { cursor } = await h.read(source);
    const full = (reason: string): object => ({ isIncremental: false, notes: [expect.stringContaining(reason)] });
    expect(await h.read(source, cursor!.replace(/^2/, '3'))).toMatchObject(full('clock'));
    expect(await h.read({ query: `select * from ${source.table}`, since: 'at' }, cursor)).toMatchObject(full('changed'));
    await h.query(`alter table ${source.table} add more int default 1`);
    expect(await h.read(source, cursor)).toMatchObject(full('changed'));
  });

  test('a column that is missing or has no times is refused', async () => {
    const { table } = await sourceOf();
    await expect(h.read({ table, since: 'id' })).rejects.toThrow(/^Refused: .*"id" of type int.*commit late/);
    await expect(h.read({ table, since: 'gone' })).rejects.toThrow(/^Refused: .*"gone", which the source lacks; it has id, at/);
  });
}
