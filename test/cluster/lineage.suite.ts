import { describe, expect, it } from 'vitest';
import { lineageClient } from '../../services/lineage/client.ts';
import { describeReason } from '../../services/lineage/core/describe-reason.ts';
import type { TestCluster } from '../helpers/cluster.ts';
import { sh, shortJobs } from '../helpers/short-jobs.ts';

export const lineageSuite = (cluster: () => TestCluster) =>
  describe.concurrent('lineage', () => {
    const { run, sql } = shortJobs(cluster);
    const write = (path: string, text: string) => cluster().pangu.writeFile(path, text, { parents: true });
    const service = () => lineageClient(cluster().kuafu, 'local');
    const states = async (job: string): Promise<string[]> =>
      (await service().recordsOfJob({ job })).records.map(({ freshness, reasons }) =>
        [freshness, ...reasons.map(describeReason)].join(': '),
      );

    it('a corrected file makes its day stale downstream, and equal rows keep the next job fresh', async () => {
      const tasks = {
        raw: { run: { sql: "from 'pangu://local/lineage/in/{date}/*.csv'" } },
        sum: { run: { sql: 'select sum(n)::int as n from raw' }, output: { table: 'public.Day_Sums', partition: { day: '{date}' } } },
      };
      const sum = (date: string) => run(tasks, { name: 'day-sums', date });
      const report = (date: string) =>
        run(
          { report: { run: { sql: `from day_sums where day = '${date}'` }, output: '/lineage/out/{date}' } },
          { name: 'day-report', date },
        );
      for (const date of ['2026-03-14', '2026-03-15']) {
        await write(`/lineage/in/${date}/a.csv`, 'n\n1\n2\n');
        await sum(date);
        await report(date);
      }
      expect(await states('day-report')).toEqual(['fresh', 'fresh']);
      const { readers } = await service().readersOf({ outputs: [{ location: 'day_sums', partition: { day: '2026-03-15' } }] });
      expect(readers).toMatchObject([[{ job: 'day-report', period: '2026-03-15', output: { location: '/lineage/out/2026-03-15' } }]]);

      await write('/lineage/in/2026-03-14/a.csv', 'n\n2\n1\n');
      expect(await states('day-sums')).toEqual(['stale: /lineage/in/2026-03-14/a.csv changed', 'fresh']);
      expect(await states('day-report')).toEqual(['stale: day_sums (day = 2026-03-14) is stale', 'fresh']);
      await sum('2026-03-14');
      expect(await states('day-report')).toEqual(['fresh', 'fresh']);

      await sql("update day_sums set n = 0 where day = '2026-03-14'");
      expect((await states('day-sums'))[0]).toBe('stale: day_sums (day = 2026-03-14) was changed after it was published');
      await sum('2026-03-14');
      expect(await sql('select n::text from day_sums')).toEqual([['3'], ['3']]);
      expect(await states('day-sums')).toEqual(['fresh', 'fresh']);
    });

    it('the output of a program with a network is not called fresh', async () => {
      await run({ fetch: { run: sh('echo 1'), output: '/lineage/fetched' } }, { name: 'fetches' });
      expect(await states('fetches')).toEqual([expect.stringContaining('unknown: task fetch: its program may use the network')]);
    });
  });
