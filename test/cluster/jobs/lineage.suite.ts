import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { describe, expect, it } from 'vitest';
import { lineageClient } from '../../../services/lineage/client.ts';
import { describeReason } from '../../../services/lineage/core/describe-reason.ts';
import type { TestCluster } from '../../helpers/cluster.ts';
import { sh, shortJobs } from '../../helpers/short-jobs.ts';
import { feitian } from '../../infra/feitian.ts';

export const lineageSuite = (cluster: () => TestCluster) =>
  describe.concurrent('lineage', () => {
    const { run, fail, sql } = shortJobs(cluster);
    const write = (path: string, text: string) => cluster().pangu.writeFile(path, text, { parents: true });
    const command = (...args: string[]) => feitian([...args, '--dir', cluster().dir]);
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
      const { stdout } = await command('lineage', 'day_sums', 'day=2026-03-14');
      expect(stdout).toMatch(/^state +stale\nbecause +\S+a.csv changed\nmade by +job day-sums, task sum, for 2026-03-14$/m);
      expect(stdout).toMatch(/\ndownstream .*\n\/lineage\/out\/2026-03-14 +day-report +stale .*\n$/);
      await sum('2026-03-14');
      expect(await states('day-report')).toEqual(['fresh', 'fresh']);

      await sql("update day_sums set n = 0 where day = '2026-03-14'");
      expect((await states('day-sums'))[0]).toBe('stale: day_sums (day = 2026-03-14) was changed after it was published');
      await sum('2026-03-14');
      expect(await sql('select n::text from day_sums')).toEqual([['3'], ['3']]);
      expect(await states('day-sums')).toEqual(['fresh', 'fresh']);
    });

    it('an output that lacks a failed instance is not fresh', async () => {
      const some = { run: sh('exit {item}'), forEach: [0, 1], cache: true, mayFail: 1, retry: { maxAttempts: 1 }, output: '/lineage/some' };
      await run({ some }, { name: 'partial' });
      expect(await states('partial')).toEqual(['unknown: task some: some of its instances have failed, as "mayFail" allows']);
    });

    it('a table that changes during the publication is loaded after all', async () => {
      await sql('create table twice (n int, part timestamp) partitioned by (part)');
      const load = (n: number, part: string) => ({ run: { sql: `select ${n} as n` }, output: { table: 'twice', partition: { part } } });
      await run({ unchanged: load(1, '2026-03-14 02:00:00') });
      expect((await fail({ unchanged: load(1, '2026-03-14 02:00:00'), other: load(2, '2026-03-14T02:00:00') })).message).toContain(
        'two tasks replace the same rows',
      );
    });

    it('jobs end while the receiver of OpenLineage events is down, and it gets them later', async ({ expect, onTestFinished }) => {
      const events: { eventType?: string; job: { name: string } }[] = [];
      let [isDown, refused] = [false, 0];
      const server = createServer(async (request, response) => {
        const isAccepted = !isDown && request.headers.authorization === 'Bearer se/cret';
        if (isAccepted) events.push((await json(request)) as (typeof events)[number]);
        else refused++;
        response.writeHead(isAccepted ? 201 : 503).end();
      });
      onTestFinished(() => server.close().closeAllConnections());
      await once(server.listen(0, '127.0.0.1'), 'listening');
      const host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
      const set = await command('job', 'notify', `openlineage:http://bearer:se%2Fcret@${host}/api/v1/lineage`, '--group', 'traced');
      expect(set.stdout).toContain(`test message to openlineage:http://${host}/…: accepted`);

      isDown = true;
      await write('/lineage/sent/a.csv', 'n\n1\n');
      await run(
        { copy: { run: { sql: "from '/lineage/sent/*.csv'" }, output: { table: 'sent' } } },
        { name: 'good', quotaGroup: 'traced' },
      );
      await fail({ copy: { run: { sql: 'from nowhere' }, result: true } }, { name: 'bad', quotaGroup: 'traced' });
      await expect.poll(() => refused).toBeGreaterThan(1);
      isDown = false;
      await expect.poll(() => events.length, { timeout: 90_000 }).toBe(5);
      expect(events.filter(({ job }) => job.name === 'good')).toMatchObject([
        { eventType: 'START' },
        {
          eventType: 'COMPLETE',
          inputs: [{ namespace: 'pangu://local', name: '/lineage/sent' }],
          outputs: [{ namespace: 'odps://local', name: 'sent' }],
        },
      ]);
      expect(events.filter(({ job }) => job.name === 'bad')).toMatchObject([
        { eventType: 'START' },
        { eventType: 'FAIL', run: { facets: { errorMessage: { message: expect.stringContaining('nowhere') } } } },
      ]);
    });

    it('the output of a program with a network is not called fresh', async () => {
      await run({ fetch: { run: sh('echo 1'), output: '/lineage/fetched' } }, { name: 'fetches' });
      expect(await states('fetches')).toEqual([expect.stringContaining('unknown: task fetch: its program may use the network')]);
    });
  });
