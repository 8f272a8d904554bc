import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { lineageClient } from '../../../services/lineage/client.ts';
import { openCluster, type TestCluster } from '../../helpers/cluster.ts';
import { seededRandom } from '../../helpers/seeded-random.ts';
import { RUN_SEED } from '../../helpers/seeds.ts';
import { query, shortJobs } from '../../helpers/short-jobs.ts';
import { keptRowsSuite } from './kept-rows.suite.ts';

let test: TestCluster;
beforeAll(async () => {
  test = await openCluster({ nodes: 2, cpuPerNode: 4, memoryMiBPerNode: 4096 });
});
afterAll(() => test?.stop());

const { run, fail, notes, sql, put } = shortJobs(() => test);
const load = (rows: string, output: object, more: object = {}) => ({ rows: query(rows, { output, ...more }) });
const values = (rows: string, columns = 'id, v'): string => `from (values ${rows}) t(${columns})`;
const all = (table: string) => sql(`from ${table} order by all`);

keptRowsSuite(() => test);

describe('an output with a key', () => {
  it('equals a model after seeded merges, SQL statements and concurrent merges', async () => {
    const [random, model] = [seededRandom(RUN_SEED), new Map<string, [string, number, number]>()];
    const merge = (zone: string, v: number) => {
      const from = random.int(120);
      const ids = [...new Set(Array.from({ length: 12 }, () => from + random.int(40) - 20))];
      for (const id of ids) model.set(`${zone} ${id}`, [zone, id, v]);
      return run(load(values(ids.map((id) => `('${zone}', ${id}, ${v})`).join(), 'zone, id, v'), { table: 'seeded', key: ['zone', 'ID'] }));
    };
    for (let round = 0; round < 5; round++) {
      await Promise.all([merge('a', round), merge('a', round), merge('b', round)]);
      const bound = random.int(100);
      await sql(`delete from seeded where id between ${bound} and ${bound + 5}`);
      for (const [key, [, id]] of model) if (id >= bound && id <= bound + 5) model.delete(key);
      expect((await all('seeded')).sort()).toEqual([...model.values()].sort());
    }
  });

  it('changes only the files that have its keys', async () => {
    const rows = (ids: string, v: number) =>
      load(`select range as id, md5(range::text) || md5((-range)::text) as text, ${v} as v from ${ids}`, { table: 'large', key: ['id'] });
    const first = await run(rows('range(1200000)', 1));
    const { tasks } = await run(rows('range(1199500, 1200500)', 2));
    expect(tasks['rows.merge']!.bytesIn).toBeLessThan(first.tasks.rows!.bytesOut / 2);
    expect(await sql('select count(*)::int, count(distinct id)::int, sum(v)::int from large')).toEqual([[1_200_500, 1_200_500, 1_201_500]]);
    expect(Object.keys((await run(rows('range(2000000, 2000010)', 3))).tasks)).not.toContain('rows.merge');
  });

  it('fails like a check for a null or repeated key, and changes nothing', async () => {
    const output = { table: 'checked', key: ['id'] };
    await run(load(values('(1, 1)'), output));
    expect(await fail(load(values('(1, 2), (1, 3)'), output))).toMatchObject({
      type: 'CheckFailed',
      message: expect.stringContaining('key id: keys that occur more'),
    });
    expect(await fail(load(values('(null, 2), (2, 3)'), output))).toMatchObject({
      type: 'CheckFailed',
      message: expect.stringContaining('key id: rows without a value'),
    });
    expect((await fail(load(values("('2', 2), ('2.0', 3)"), output))).message).toContain('key');
    expect(await all('checked')).toEqual([[1, 1]]);
  });

  it('adds new columns only on request, shows them to checks, and refuses to lose one', async () => {
    const output = { table: 'growing', key: ['id'] };
    await run(load(values('(1, 1), (2, 2)'), output));
    const wider = values("(2, 5, 'x')", 'id, v, note');
    expect((await fail(load(wider, output))).message).toContain('"newColumns": "add"');
    const checks = { sql: 'select sum(v) from growing having sum(v) <> 6 or count(note) <> 1' };
    expect(await notes(load(wider, { ...output, newColumns: 'add' }, { checks }))).toContain('gets new columns: note');
    expect((await fail(load(values('(2, 7)'), output))).message).toContain('lack the column note');
    await sql('alter table growing rename id to nr');
    await run(load(values("(1, 8, 'y')", 'nr, v, note'), { ...output, key: ['nr'] }));
    expect(await all('growing')).toEqual([
      [1, 8, 'y'],
      [2, 5, 'x'],
    ]);
  });

  it('moves a row to its new partition, and takes the types of the first values', async () => {
    await sql('create table parted (id int, v int) partitioned by (v)');
    await sql('insert into parted values (1, 1), (2, 1)');
    await run(load(values('(1, 2)'), { table: 'parted', key: ['id'] }));
    expect(await sql('select id from parted where v = 1')).toEqual([[2]]);
    for (const rows of [`${values('(1, 0)')} where false`, values('(1, 0), (2, 0)'), values('(2, 1.5::double)')])
      await run(load(rows, { table: 'typed', key: ['id'] }));
    expect(await all('typed')).toEqual([
      [1, 0],
      [2, 1.5],
    ]);
  });
});

describe('an append', () => {
  it('replaces the rows of its own date, also after they were updated', async () => {
    const day = async (date: string, text: string, more?: object) => {
      await put(`/events/${date}.csv`, `id,v\n${text}`);
      return notes(load("select id::int as id, v::int as v from '/events/{date}.csv'", { table: 'events', append: true }, more), { date });
    };
    await Promise.all([day('2026-01-01', '1,1\n2,1\n'), day('2026-01-02', '3,1\n')]);
    await day('2026-01-01', '1,1\n2,1\n');
    await sql('insert into events values (9, 9)');
    await sql('update events set v = 5 where id in (1, 3)');
    const checks = { sql: 'select count(*) from events having count(*) <> 3' };
    expect(await day('2026-01-01', '1,2\n', { checks })).toContain('replace those that were appended for 2026-01-01');
    expect(await all('events')).toEqual([
      [1, 2],
      [3, 5],
      [9, 9],
    ]);

    await day('2026-01-03', '4,1\n');
    await put('/events/2026-01-01.csv', 'id,v\n1,3\n');
    const { records } = await lineageClient(test.kuafu, 'local').describe({ location: 'events' });
    expect(records.map(({ reasons }) => reasons.map(({ kind }) => kind))).toEqual([['inputChanged'], ['outputChanged'], []]);

    await sql('insert overwrite events select distinct * from events');
    await expect(day('2026-01-02', '3,1\n')).rejects.toThrow('could repeat rows');
    await day('2026-01-04', '5,1\n');
  });

  it('is refused if it has a date and reads its own table', async () => {
    const rows = load('select 1 as id where 1 not in (select id from events)', { table: 'events', append: true });
    expect((await fail(rows, { date: '2026-01-01' })).message).toContain('would read the rows that it replaces');
  });

  it('adds the rows of each run of a job without a date', async () => {
    for (const _ of [1, 2]) await run(load(values('(1, 1)'), { table: 'log', append: true }));
    expect(await all('log')).toHaveLength(2);
    expect((await fail(load(values('(1, 1)'), { table: 'log', append: true }), { timezone: 'UTC' })).message).toContain('has no period');
  });
});

describe('the cursor of a function', () => {
  const files = {
    'api.py': `
def pair(cursor):
    last = cursor or 2**60
    return ([{'n': last - 2**60 + 1}] if last < 2**60 + 3 else []), min(last + 1, 2**60 + 3)

def lazy(cursor):
    rows, cursor = pair(cursor)
    yield from rows
    return cursor

def forgetful(cursor):
    yield {'n': 1}
`,
    'api.mjs': `
export const pair = async ({ cursor }) => ({ rows: cursor < 3 ? [{ n: cursor + 1 }] : [], cursor: Math.min(cursor + 1, 3) });
export async function* lazy(values) { const { rows, cursor } = await pair(values); yield rows; return cursor; }
export function* forgetful() { yield { n: 1 }; }
`,
  };

  it.each([
    ['python', 'api.py'],
    ['typescript', 'api.mjs'],
  ])('moves with the rows in %s', async (language, file) => {
    const job = (name: string, more: object = {}) =>
      [
        { api: { run: { [language]: `${file}#${name}` }, cursor: true, output: { table: language, append: true }, ...more } },
        { files, date: '2026-01-01' },
      ] as const;
    const numbers = async () => (await sql(`select n::int from ${language} order by n`)).flat();
    expect((await fail(...job('forgetful'))).message).toContain('would read everything again');
    await Promise.all([run(...job('pair')), run(...job('lazy'))]);
    expect((await fail(...job('pair', { checks: { rowsMin: 2 } }))).type).toBe('CheckFailed');
    expect(await numbers()).toEqual([1, 2]);
    for (const name of ['lazy', 'pair']) await run(...job(name));
    expect(await numbers()).toEqual([1, 2, 3]);
    await sql(`truncate ${language}`);
    await run(...job('pair'));
    expect(await numbers()).toEqual([1]);
  });
});
