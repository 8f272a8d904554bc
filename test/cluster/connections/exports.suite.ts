import { spawnSync } from 'node:child_process';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { JobProgress } from '../../../services/fuxi/progress-contract.ts';
import { failureOf, resultOf, type TestCluster } from '../../helpers/cluster.ts';
import { type OutsideDatabase, startOutsideDatabase } from '../../helpers/outside-databases.ts';
import { query, shortJobs } from '../../helpers/short-jobs.ts';
import { COMMAND, feitian } from '../../infra/feitian.ts';

export const exportsSuite = (cluster: () => TestCluster) =>
  describe('exports', () => {
    let shop: OutsideDatabase;
    beforeAll(async () => {
      shop = await startOutsideDatabase('postgres');
      for (const name of ['target', 'alias'])
        spawnSync(process.execPath, [COMMAND, 'connection', 'set', name, '--no-check', '--dir', cluster().dir], { input: shop.url });
    });
    afterAll(() => shop?.stop());

    const { start, sql } = shortJobs(cluster, 'exports');
    const to = (table: string, more: object = {}) => ({ connection: 'target', table, ...more });
    const key = ['id'];
    const stored = async (table: string): Promise<string> =>
      (await shop.query(`select * from ${table} order by 1`)).map(Object.values).join(' ');
    const retry = (id: string) => feitian(['job', 'retry', id, '--wait', '--dir', cluster().dir]);

    async function run(tasks: Record<string, object>, more: object = {}): Promise<JobProgress> {
      const handle = await start(tasks, more);
      await resultOf(handle).catch(async () => Promise.reject(new Error((await failureOf(handle)).message)));
      return handle.query('progress');
    }

    it.each([
      ['since', query('select id from input', { input: to('source_since', { since: 'at' }) })],
      ['cursor', { run: { typescript: 'f.ts#rows' }, cursor: true }],
    ])('reads everything and says why when the target of %s was emptied', async (name, task) => {
      await shop.query(`create table source_${name} as select id, now() - interval '2 days' as at from generate_series(1, 2) id`);
      const files = { 'f.ts': 'export const rows = ({ cursor }) => ({ rows: cursor ? [] : [{ id: 1 }, { id: 2 }], cursor: 1 });' };
      const copy = () => run({ copy: { ...task, output: to(`of_${name}`, { key }) } }, { files });
      await copy();
      await shop.query(`truncate of_${name}; insert into of_${name} values (9)`);
      expect(String((await copy()).notes)).toMatch(/must read all rows, because the table \w+ of target .* emptied/);
      expect(await stored(`of_${name}`)).toBe('1 2 9');
      expect((await copy()).tasks['copy.export']).toMatchObject({ done: 1, recordsOut: 0 });
    });

    it('writes the tables of a connection in one transaction, in the order of needs', async () => {
      await shop.query(`create table customers (id int primary key); create table payments (id int references customers);
    create table orders (id int references customers constraint small check (id < 0))`);
      const tasks = {
        payments: query('select 1 as id', { needs: 'customers', output: to('payments', { connection: 'alias' }) }),
        orders: query('select 1 as id from range(2)', { needs: 'customers', output: to('orders') }),
        customers: query('select 1 as id', { output: to('customers', { key }) }),
      };
      const failed = await start(tasks);
      expect((await failureOf(failed)).message).toContain('published, but then an export failed');
      expect(await stored('customers')).toBe('');
      await shop.query('alter table orders drop constraint small');
      expect(await retry(failed.workflowId)).toMatchObject({ code: 0 });
      expect(await Promise.all(Object.keys(tasks).map(stored))).toEqual(['1', '1 1', '1']);
      const again = await run(tasks);
      expect(again.tasks).toMatchObject({ 'customers.export': { done: 1, recordsOut: 1 }, 'orders.export': { done: 1, recordsOut: 2 } });
      expect(again.exports!.map(({ isDone }) => isDone)).toEqual([true, true, true]);
      expect(String(again.warnings)).toContain('lead to one database');
    });

    it('checks a target in a trial and before publishing, and its retry reads the source again', async () => {
      await shop.query('create table prices as select 1 as id, 10 as price; create table shown (id int)');
      const tasks = {
        prices: query('from input', { input: to('prices'), output: { table: 'prices', key } }),
        shown: query('from prices', { output: to('shown') }),
      };
      await expect(run(tasks, { trial: true })).rejects.toThrow('lacks the column "price"');
      const failed = await start(tasks);
      expect((await failureOf(failed)).message).toContain('lacks the column "price"');
      await expect(sql('from prices')).rejects.toThrow();
      await shop.query('alter table shown add price int; update prices set price = 20');
      expect(await retry(failed.workflowId)).toMatchObject({ code: 0 });
      expect(await stored('shown')).toBe('1,20');

      await shop.query('update prices set price = 30');
      const trial = await start(tasks, { trial: true });
      await resultOf(trial);
      expect(await stored('shown')).toBe('1,20');
      await run(tasks, { promotes: (await trial.describe()).runId });
      expect(await stored('shown')).toBe('1,30');
    });
  });
