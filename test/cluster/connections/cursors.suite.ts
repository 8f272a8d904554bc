import { spawnSync } from 'node:child_process';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { TestCluster } from '../../helpers/cluster.ts';
import { type OutsideDatabase, startOutsideDatabase } from '../../helpers/outside-databases.ts';
import { query, shortJobs } from '../../helpers/short-jobs.ts';
import { COMMAND } from '../../infra/feitian.ts';

export const cursorsSuite = (cluster: () => TestCluster) =>
  describe('cursors', () => {
    let source: OutsideDatabase;
    beforeAll(async () => {
      source = await startOutsideDatabase('postgres');
      await source.query(`create table orders as
    select id, 'Lyon' as city, array[id, 10] as amounts, now() - interval '2 days' as updated_at from generate_series(1, 2) id`);
      spawnSync(process.execPath, [COMMAND, 'connection', 'set', 'store', '--no-check', '--dir', cluster().dir], { input: source.url });
    });
    afterAll(() => source?.stop());

    const { start, run, fail, notes, sql } = shortJobs(cluster, 'cursors');
    const input = { connection: 'store', table: 'orders', since: 'updated_at' };

    it('a trial applies a changed query to all rows, and the cursor goes on after its promotion', async () => {
      const tasks = (v: number) => ({
        copy: query(`select id, ${v} as v from input`, { input, output: { table: 'copied', key: ['id'] } }),
      });
      await run(tasks(1));
      const trial = await start(tasks(2), { trial: true });
      await trial.result();
      await run(tasks(2), { promotes: (await trial.describe()).runId });
      expect(await sql('select v from copied')).toEqual([[2], [2]]);
      expect((await run(tasks(2))).tables).toMatchObject([{ rows: 0 }]);
    });

    it('a function begins anew after an edit of its file, but not of another', async () => {
      const tasks = { api: { run: { typescript: 'api.mjs#next' }, cursor: true, output: { table: 'fetched', key: ['n'] } } };
      const code = 'export const next = ({ cursor }) => ({ rows: [{ n: cursor + 1 }], cursor: cursor + 1 });';
      await run(tasks, { files: { 'api.mjs': code, 'other.mjs': '1' } });
      await run(tasks, { files: { 'api.mjs': code, 'other.mjs': '2' } });
      expect(await notes(tasks, { files: { 'api.mjs': `${code}\n`, 'other.mjs': '2' } })).toContain('because api.mjs changed');
      expect(await sql('select n::int from fetched order by n')).toEqual([[1], [2]]);
    });

    it('a total of unnested rows passes for each order, and is refused for each city', async () => {
      const by = (key: string) => ({
        totals: query(`select ${key}, sum(amount)::int as total from input, unnest(amounts) u(amount) group by all`, {
          input,
          output: { table: `by_${key}`, key: [key] },
        }),
      });
      for (const _ of ['all rows', 'no rows']) await run(by('id'));
      expect(await sql('select total from by_id order by id')).toEqual([[11], [12]]);
      expect((await fail(by('city'))).message).toContain('would replace totals by partial ones');
    });

    it("a filter in the source's view gets a warning", async () => {
      await source.query("create view in_lyon as select * from orders where city = 'Lyon'");
      const copy = query('from input', { input: { ...input, table: 'in_lyon' }, output: { table: 'in_lyon', key: ['id'] } });
      expect(await notes({ copy })).toContain('a view of its source has a filter');
    });

    it("a stored function in the source's view gets a warning, unless it is immutable", async () => {
      await source.query(`create function last_id() returns int language sql as 'select max(id) from orders';
    create function one() returns int immutable language sql as 'select 1';
    create view looked_up as select *, last_id(), one() from orders`);
      const copy = query('from input', { input: { ...input, table: 'looked_up' }, output: { table: 'looked_up', key: ['id'] } });
      expect(await notes({ copy })).toContain('its source calls last_id, whose');
    });

    it('a full read counts the rows whose keys it no longer gives, and a rebuild removes them', async () => {
      const by = (id: string) => ({ copy: query(`select ${id} as id from input`, { input, output: { table: 'rekeyed', key: ['id'] } }) });
      await run(by('id'));
      expect(await notes(by('id + 0'))).not.toContain('keeps');
      expect(await notes(by('id + 1'))).toContain('rekeyed keeps up to 1 row from');
      expect(await notes(by('id + 10'))).toContain('rekeyed keeps up to 3 rows from');
      expect(await notes(by('id + 10'))).toContain('rekeyed keeps up to 3 rows from');
      expect(await notes(by('id + 10'), { rebuild: ['copy'] })).toContain('the rebuild of rekeyed removes 3 rows');
      expect(await sql('from rekeyed order by id')).toEqual([[11], [12]]);
      expect(await notes(by('id + 10'))).not.toMatch(/keeps|All rows are read/);

      await sql('insert into rekeyed values (99)');
      expect(await notes(by('id + 10'))).toContain('rekeyed keeps 1 row that this full read did not give');
      expect((await fail(by('id + 10'), { rebuild: ['copy'] })).message).toContain('A rebuild would remove 1 row');
    });

    it('a renamed task does not append the rows of its former cursor again', async () => {
      const task = { run: { typescript: 'once.mjs#once' }, cursor: true, output: { table: 'appended_once', append: true } };
      const fields = {
        name: 'once',
        files: { 'once.mjs': 'export const once = ({ cursor }) => ({ rows: cursor ? [] : [{ n: 1 }], cursor: 1 });' },
      };
      await run({ pull: task }, fields);
      expect((await fail({ fetch: task }, fields)).message).toContain('keep its old name');
      await run({ pull: task }, fields);
      expect(await sql('from appended_once')).toHaveLength(1);
      await run({ other: task }, { ...fields, fresh: true });
      expect(await sql('from appended_once')).toHaveLength(2);
      expect(await notes({ pull: task }, { ...fields, parameters: { region: 'us' } })).toContain('rows of this job with other parameters');
    });
  });
