import { execFileSync } from 'node:child_process';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import {
  append,
  CONNECTION,
  EXPORT_MERGE,
  EXPORT_REPLACE,
  idOf,
  type MadeByJobs,
  MERGE,
  replace,
  TICKETS,
  TRIED,
  UNDOABLE,
  UNDONE,
} from '../../fixtures/released/cluster/job-contents.ts';
import { jobCommand } from '../../helpers/job-command.ts';
import { type OutsideDatabase, startOutsideDatabase } from '../../helpers/outside-databases.ts';
import { shortJobs } from '../../helpers/short-jobs.ts';
import { COMMAND } from '../../infra/feitian.ts';
import type { useReleasedCluster } from './released.suite.ts';

/** The rows of `orders` as `id:amount`: at the first and second run of the released version, and today. */
const [FIRST, SECOND, TODAY] = ['1:10 2:20 3:30', '1:10 2:21 3:30 4:40', '1:10 2:21 3:31 4:40 5:50'];

type Released = ReturnType<typeof useReleasedCluster<MadeByJobs>>;

/** Rebuilds the outside database that the released version has read and written, and points the connection to it. */
export function useOutsideDatabase(released: Released): () => OutsideDatabase {
  let shop: OutsideDatabase;
  beforeAll(async () => {
    const { cluster, made } = released();
    shop = await startOutsideDatabase('postgres');
    await shop.query(made.outsideSql);
    // This computer's clock may be behind the one that has set the markers and cursors.
    const aheadMs = `(select greatest(0, max(published_at_ms) - ${Date.now()}) from feitian_exports)`;
    await shop.query(`update feitian_exports set published_at_ms = published_at_ms - ${aheadMs}`);
    const now = "greatest(now(), (select max(updated_at) + interval '1 hour' from orders))";
    await shop.query(`update orders set amount = 31, updated_at = ${now} where id = 3; insert into orders values (5, 50, ${now})`);
    execFileSync(process.execPath, [COMMAND, 'connection', 'set', CONNECTION, '--dir', cluster.dir], { input: shop.url });
  });
  afterAll(() => shop?.stop());
  return () => shop;
}

export const asText = (rows: unknown[][]): string => rows.map((row) => row.join(':')).join(' ');

export const releasedJobsSuite = (released: Released, shop: () => OutsideDatabase) =>
  describe('the jobs of the released version', () => {
    const jobs = shortJobs(() => released().cluster);
    const { answer } = jobCommand(() => released().cluster);

    const run = (job: { tasks: object }) => jobs.run(job.tasks, job);
    const inside = async (table: string): Promise<string> => asText(await jobs.sql(`from ${table} order by 1`));
    const outside = async (table: string): Promise<string> => asText((await shop().query(`table ${table} order by 1`)).map(Object.values));

    it.each([
      ['merge what has changed', MERGE, () => inside('merged'), SECOND],
      ['merge it into an outside table', EXPORT_MERGE, () => outside('merged'), SECOND],
      ['replace an outside table', EXPORT_REPLACE, () => outside('replaced'), SECOND],
      ['replace a table that they have created', replace('created'), () => inside('created'), SECOND],
      ['replace a table that was made in SQL', replace('declared'), () => inside('declared'), SECOND],
      ['read again what an undone run had read', UNDONE, () => inside('undone'), FIRST],
    ])('%s', async (_, job, rows, before) => {
      expect(await rows()).toBe(before);
      await run(job);
      expect(await rows()).toBe(TODAY);
    });

    it('change the columns of a table that they have created', async () => {
      await run(replace('created', 'select id from input'));
      expect(await inside('created')).toBe('1 2 3 4 5');
    });

    it('keep the columns of a table that was made in SQL', async () => {
      await expect(run(replace('declared', 'select id, amount, 1 as extra from input'))).rejects.toThrow('extra');
      expect(await jobs.sql('select typeof(columns(*)) from declared limit 1')).toEqual([['BIGINT', 'INTEGER']]);
    });

    it("go on from a function's cursor", async () => {
      await run(TICKETS);
      expect(await inside('tickets')).toBe('1 2 3');
    });

    it('append each date once, inside and outside', async () => {
      for (const day of [3, 2]) await run(append(day));
      expect([await inside('days'), await outside('days')]).toEqual(['1 2 3', '1 2 3']);
    });

    it.each([
      ['promote', TRIED, FIRST, SECOND],
      ['undo', UNDOABLE, SECOND, FIRST],
    ])('go on after "job %s" of their last run', async (verb, job, before, after) => {
      expect(await inside(job.name)).toBe(before);
      await answer(verb, idOf(job, 2));
      expect(await inside(job.name)).toBe(after);
      await run(job);
      expect(await inside(job.name)).toBe(TODAY);
    });
  });
