import { sql } from 'drizzle-orm';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { isGivenCursorValid } from '../../../activities/fuxi/cursors/give-cursor.ts';
import { createMoveCursor } from '../../../activities/fuxi/publish/move-cursors.ts';
import { STATEMENTS_MIN } from '../../../services/odps/core/plan-compaction.ts';
import { seededRandom } from '../../helpers/seeded-random.ts';
import { RUN_SEED, seeds } from '../../helpers/seeds.ts';
import { type CursorsUnderTest, type SourceLog, startCursors } from './cursors-under-test.ts';

let jobs: CursorsUnderTest;
beforeAll(async () => {
  jobs = await startCursors();
});
afterAll(() => jobs?.stop());

beforeEach(async () => {
  await ask('drop table if exists t; drop table if exists old');
  await jobs.db.execute(sql`delete from odps.cursors`);
});

async function ask(statements: string): Promise<void> {
  for (const statement of statements.split(';')) await jobs.ask(statement);
}

const MERGE = { table: 't', key: ['id'] };
const REBUILD = 'drop table if exists old; create table fresh as from t; alter table t rename to old; alter table fresh rename to t';
const input = { connection: 'shop', table: 'orders', since: 'at' };
const copy = (name = 'a', more: object = {}) => ({ name, tasks: { copy: { run: { sql: 'from input' }, input, output: MERGE, ...more } } });
const api = (name = 'a', output: object = { table: 't', append: true }, files: object = {}) => ({
  name,
  tasks: { api: { run: { python: 'api.py#rows' }, cursor: true, output } },
  files: { 'api.py': '1', 'lazy.py': '1', 'other.py': '1', ...files },
});
const ids = (...all: number[]): SourceLog => all.map((id) => [id, id]);
const rows = () => jobs.linesOf('select id, v from t');

describe('the cursor of a merge', () => {
  it('leaves the table as a full read would, after seeded changes by statements and other jobs', async () => {
    const random = seededRandom(RUN_SEED);
    const logs = [ids(1), ids(5), ids(9)];
    await jobs.run(copy('job-0'), logs[0]!);
    for (let v = 10; v < 10 + seeds(160, 30); v++) {
      const [which, id] = [random.int(3), 1 + random.int(13)];
      const statement = [
        `delete from t where id = ${id}`,
        `update t set v = -1 where id = ${id}`,
        `update t set id = id + 1 where id = ${id}`,
        `insert into t values (${id}, -2)`,
        `insert overwrite t select * from t where id < ${id}`,
        'truncate t',
        REBUILD,
      ][random.int(28)];
      if (statement) await ask(statement);
      // Neighbours share one key.
      if (random.int(3) > 0) logs[which]!.push([1 + 4 * which + random.int(5), v]);
      const source = new Map(logs[which]);
      const others = (await rows()).filter((row) => !source.has(Number.parseInt(row, 10)));
      const { runId } = await jobs.run(copy(`job-${which}`), logs[which]!);
      expect(await rows()).toEqual([...others, ...[...source].map((row) => row.join(' '))].sort());
      if (random.int(6) === 0) await jobs.undo(runId);
    }
  }, 300_000);

  it.each([
    ['delete from t where id = 1', 'changed the table t after its version 1'],
    ['insert into t values (1, 7)', 'changed the table t'],
    ['merge into t using (select 1 as id) s on t.id = s.id when matched then update set v = 7', 'changed the table t'],
    ['alter table t drop v; alter table t add v int', 'changed the table t'],
    [REBUILD, 'the table t was replaced'],
    ['drop table t', 'the table t was dropped'],
  ])('ends after a run without rows and: %s', async (statements, reason) => {
    await jobs.run(copy(), ids(1, 2));
    expect((await jobs.run(copy(), ids(1, 2))).isResumed).toBe(true);
    await ask(statements);
    expect((await jobs.run(copy(), ids(1, 2))).notes).toEqual([expect.stringContaining(reason)]);
    expect(await rows()).toEqual(['1 1', '2 2']);
    expect((await jobs.begin(copy(), ids(1, 2))).isResumed).toBe(true);
  });

  it('outlasts compaction and merges of other keys, but not a later merge of its own keys', async () => {
    const [a, b] = [ids(), ids()];
    for (let id = 1; id <= STATEMENTS_MIN; id++) {
      a.push([2 * id, 1]);
      expect((await jobs.run(copy('a'), a)).isResumed).toBe(id > 1);
      if (id > 3) continue;
      b.push([3, id]);
      expect((await jobs.run(copy('b'), b)).isResumed).toBe(id > 1);
    }
    expect(await jobs.engine.compact('t', new AbortController().signal)).toBe(STATEMENTS_MIN);
    a.push([2, 2]);
    expect((await jobs.run(copy('a'), a)).isResumed).toBe(true);
    expect((await jobs.run(copy('b'), [...b, [4, 9]])).isResumed).toBe(true);
    await jobs.run(copy('a'), a);
    expect(await rows()).toContain('4 1');
  }, 120_000);

  it('depends only on its partition, and begins anew in another', async () => {
    const day = (date: string) => jobs.run({ ...copy('a', { output: { ...MERGE, partition: { day: '{date}' } } }), date }, ids(1));
    await day('2026-01-01');
    expect((await day('2026-01-02')).notes).toEqual([expect.stringContaining('because the "partition" of copy changed.')]);
    await jobs.runJob({ table: 't', partition: { day: '2026-01-01' } }, 'select 1 as id, 5 as v');
    expect((await day('2026-01-02')).isResumed).toBe(true);
    await ask("delete from t where day = '2026-01-02'");
    await day('2026-01-02');
    expect(await rows()).toEqual(['1 1', '1 5']);
  });

  it('holds again when its own runs and those of others are undone', async () => {
    await jobs.run(copy(), ids(1));
    const later = [await jobs.run(copy(), ids(1, 2)), await jobs.run(copy('b'), [[1, 9]])];
    await jobs.undo(...later.map(({ runId }) => runId));
    expect((await jobs.run(copy(), ids(1, 2))).isResumed).toBe(true);
    expect(await rows()).toEqual(['1 1', '2 2']);
  });

  it('notices an insert while the job runs, and lets a full read publish all the same', async () => {
    await jobs.run(copy(), ids(1));
    const resumed = await jobs.begin(copy(), ids(1, 2));
    await ask('insert into t values (1, 7)');
    await expect(resumed.publish()).rejects.toMatchObject({ type: 'Conflict' });
    expect(await isGivenCursorValid(jobs, resumed.runId, resumed.task, resumed.code)).toBe(false);
    const full = await jobs.begin(copy(), ids(1, 2));
    await ask('insert into t values (1, 8)');
    await full.publish();
    await jobs.run(copy(), ids(1, 2));
    expect(await rows()).toEqual(['1 1', '2 2']);
  });
});

describe('the code of a cursor', () => {
  it('is its queries with their views and functions, and not its resources or checks', async () => {
    const udf = (n: number) => ask(`create or replace function rate() returns int language python as $$return ${n}$$`);
    await udf(1);
    await ask('create view rates as select rate() as r');
    const run = { sql: 'select id, v * r as v from input, rates' };
    const notes = async (more?: object) => (await jobs.run(copy('a', { run, ...more }), ids(1))).notes?.join();
    await notes();
    expect(await notes({ resources: { memoryMiB: 999 }, retry: { maxAttempts: 2 }, checks: { rowsMax: 9 } })).toBeUndefined();
    await udf(2);
    expect(await notes()).toContain('the text of rate() changed');
    await ask('create or replace view rates as select 2 * rate() as r');
    expect(await notes()).toContain('the text of rates changed');
    expect(await notes({ run: { sql: 'select id, r as v from input, rates' } })).toContain('the query of copy changed');
  });

  it('has the files that any run since the full read has read, and not the date', async () => {
    const run = (date: string, files: object, read: number) =>
      jobs.run({ ...api('a', MERGE, files), date }, ids(1), { count: 3, ranges: [[0, read]] });
    await run('2026-01-01', {}, 2);
    expect((await run('2026-01-02', { 'other.py': '22' }, 1)).isResumed).toBe(true);
    expect((await jobs.begin(api('a', MERGE, { 'README.md': 'new' }), ids(1))).isResumed).toBe(true);
    expect((await run('2026-01-03', { 'lazy.py': '2' }, 1)).notes).toEqual([expect.stringContaining('lazy.py changed')]);
  });

  it('is applied to all rows until their export has succeeded', async () => {
    const run = async (v: number, isExported: boolean) => {
      const document = copy('a', { run: { sql: `select id, ${v} as v from input` }, output: { ...MERGE, connection: 'reports' } });
      const { runId, cursor, isResumed } = await jobs.run(document, ids(1));
      if (isExported) await createMoveCursor(jobs)({ runId, publishedBy: runId, cursor });
      return isResumed;
    };
    await run(1, true);
    expect([await run(1, false), await run(1, true)]).toEqual([true, true]);
    expect([await run(2, false), await run(2, true), await run(2, true)]).toEqual([false, false, true]);
  });

  it.each([
    ['a merge reads everything once', copy(), false],
    ['an append goes on', api(), true],
  ])('is unknown after an earlier release has moved it: %s', async (_, document, isResumed) => {
    await jobs.run(document, ids(1));
    await jobs.db.execute(sql`update odps.cursors set version = 'older'`);
    expect((await jobs.run(document, ids(1, 2))).isResumed).toBe(isResumed);
    expect((await jobs.run(document, ids(1, 2))).isResumed).toBe(true);
    expect(await rows()).toEqual(['1 1', '2 2']);
  });
});

describe('the cursor of an append', () => {
  it.each([REBUILD, 'truncate t; insert into t select * from t at (version => 1)'])(
    'repeats no row, and warns after: %s',
    async (statements) => {
      await jobs.run(api(), ids(1));
      await ask(statements);
      expect((await jobs.run(api(), ids(1, 2))).warnings).toEqual([expect.stringContaining('goes on from its cursor')]);
      expect(await rows()).toEqual(['1 1', '2 2']);
    },
  );

  it('warns of changed code, and the advice fills the table again for each of its jobs', async () => {
    const changed = api('a', undefined, { 'api.py': '2' });
    await jobs.run(api(), ids(1));
    await jobs.run(api('b'), ids(2));
    expect((await jobs.run(changed, ids(1))).warnings).toEqual([expect.stringMatching(/api.py changed.*truncate/)]);
    await ask('truncate t');
    await jobs.run(api('b'), ids(2));
    await jobs.run(changed, ids(1));
    expect(await rows()).toEqual(['1 1', '2 2']);
  });

  it('goes on after a first run without rows', async () => {
    await jobs.run(api(), ids());
    expect((await jobs.run(api(), ids(1))).isResumed).toBe(true);
  });
});
