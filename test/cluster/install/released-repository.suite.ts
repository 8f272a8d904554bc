import { writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';
import { openDatabase } from '../../../services/base/database.ts';
import { vectorAt } from '../../../services/base/deletion-vectors.ts';
import type { JobProgress } from '../../../services/fuxi/progress-contract.ts';
import { readTables } from '../../../services/odps/store/read-tables.ts';
import { JOBS, LARGE_ROWS, type MadeByRepository, mergeLarge } from '../../fixtures/released/cluster/repository-contents.ts';
import { git } from '../../helpers/git.ts';
import { jobCommand } from '../../helpers/job-command.ts';
import type { OutsideDatabase } from '../../helpers/outside-databases.ts';
import { shortJobs } from '../../helpers/short-jobs.ts';
import { feitian } from '../../infra/feitian.ts';
import type { useReleasedCluster } from './released.suite.ts';
import { asText } from './released-jobs.suite.ts';

type Released = ReturnType<typeof useReleasedCluster<MadeByRepository>>;

export function releasedRepositorySuite(released: Released, shop: () => OutsideDatabase): void {
  const jobs = shortJobs(() => released().cluster);
  const { answer, local } = jobCommand(() => released().cluster);
  const rowsOf = async (query: string): Promise<string> => asText(await jobs.sql(query));

  describe('the repository of the released version', () => {
    const runScheduled = (job: string) => answer<{ progress: JobProgress }>('schedules', 'run', job, '--wait');
    const calls = () => jobs.sql('select call from labels order by id');

    beforeAll(async () => {
      await writeFile(local('all.bundle'), released().made.bundle, 'base64');
      git(dirname(local('all.bundle')), 'clone', 'all.bundle', 'repository');
    });

    it('has its copies, models and days', async () => {
      expect(await rowsOf('from shop.customers order by id')).toBe('1:Lyon 2:Turin');
      expect(await rowsOf('from shop.purchases order by id')).toBe('1:1:10 2:1:21 3:2:40');
      expect(await rowsOf('from totals order by city')).toBe('Lyon:31:open Turin:40:open');
      expect(await rowsOf('select day, total from daily order by day')).toBe('2026-01-01:150 2026-01-02:71');
    });

    it('is applied, so that a plan of its commit finds no change', async () => {
      const { stdout, stderr } = await feitian(['plan', local('repository'), '--json'], { FEITIAN_DIR: released().cluster.dir });
      expect(stdout, stderr).not.toBe('');
      const plan = JSON.parse(stdout);
      expect(plan.jobs.map(({ kind }: { kind: string }) => kind)).toEqual(['unchanged', 'unchanged', 'unchanged', 'unchanged']);
      expect(plan.problems.filter(({ level }: { level: string }) => level === 'error')).toEqual([]);
    });

    it('skips its models and its function while the source is unchanged, after one run of each query of a task’s table', async () => {
      const before = await calls();
      await runScheduled('mirror');
      const first = (await runScheduled('models')).progress.tasks;
      expect(first.sales).toMatchObject({ skipped: 1 });
      expect(first.totals!.skipped).toBeFalsy();
      const { tasks } = (await runScheduled('models')).progress;
      expect(tasks).toMatchObject({ sales: { skipped: 1 }, totals: { skipped: 1 } });
      await runScheduled('labels');
      expect(await calls()).toEqual(before);
    });

    it('follows a change of the source, and calls no kept key again', async () => {
      const [first, second] = await calls();
      await shop().query('update purchases set amount = 22 where id = 2; delete from purchases where id = 3');
      await shop().query('insert into purchases values (5, 2, 160)');
      for (const job of JOBS) await runScheduled(job);
      expect(await rowsOf('from totals order by city')).toBe('Lyon:32:open Turin:160:open');
      expect(await rowsOf('select id, amount from labels order by id')).toBe('1:10 2:22 5:160');
      const after = await calls();
      expect(after[0]).toEqual(first);
      expect(after[1]).not.toEqual(second);
    });
  });

  describe('the deletion vectors of the released version', () => {
    const digest = () => rowsOf('select count(*), min(id), sum(value) from large where text = md5(id::text)');
    const rows = LARGE_ROWS - 10;

    it('hide the rows that a statement and a merge have marked', async () => {
      const { db, close } = openDatabase(released().cluster.cluster.info.postgres.url);
      const [table] = await readTables(db, ['large']).finally(close);
      expect(table!.files.filter(({ path }) => vectorAt(path))).toHaveLength(1);
      expect(await digest()).toBe(`${rows}:11:5`);
    });

    it('are taken back by an undo, and added to by a merge', async () => {
      await answer('undo', 'large-2');
      expect(await digest()).toBe(`${rows}:11:0`);
      const job = mergeLarge('14, 16', 10);
      await jobs.run(job.tasks, job);
      expect(await digest()).toBe(`${rows}:11:30`);
    });
  });
}
