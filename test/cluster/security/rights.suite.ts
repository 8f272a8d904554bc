import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { S3 } from '@aws-sdk/client-s3';
import type { Client } from '@temporalio/client';
import postgres from 'postgres';
import { afterEach, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { withTemporal } from '../../../infra/connect/temporal.ts';
import { listJobs } from '../../../infra/operations/job-list.ts';
import { applySchedule, jobSchedules, scheduleHandle } from '../../../infra/temporal/job-schedules.ts';
import { describeError } from '../../../infra/terminal/action.ts';
import { DECLARATIONS } from '../../../workflows/rights/declarations.ts';
import type { TestCluster } from '../../helpers/cluster.ts';
import { feitian } from '../../infra/feitian.ts';
import { EXPECTED, JOB, rightsOf } from '../../workflows/rights/expected.ts';

/** docs/teams.md and docs/permissions.md, without a gate. Ann is a member of `sales`, and Eve of `ad-ops`. The tests follow each other. */
export const rightsSuite = (cluster: () => TestCluster) =>
  describe('two teams', () => {
    /** No worker polls this queue, so its workflows do nothing. */
    const taskQueue = 'idle';
    let variables: Record<string, string>;

    const keyOf = (who: string): string => join(cluster().dir, 'keys', who === 'admin' ? '' : 'users', `${who}.pem`);
    const run = (who: string, ...args: string[]) => feitian(args, { FEITIAN_DIR: cluster().dir, FEITIAN_IDENTITY: keyOf(who) });
    async function ran(who: string, ...args: string[]): Promise<string> {
      const { code, stdout, stderr } = await run(who, ...args);
      expect(code, stderr).toBe(0);
      return stdout;
    }
    function as<T>(who: string, use: (client: Client) => Promise<T>, dir = cluster().dir): Promise<T> {
      vi.stubEnv('FEITIAN_IDENTITY', who && keyOf(who));
      return withTemporal(dir, use);
    }
    const outcome = (call: Promise<unknown>): Promise<string> =>
      call.then(
        () => 'allowed',
        (error) => describeError(error).split(':')[0]!,
      );
    async function saved(name: string, content: string | object): Promise<string> {
      const directory = join(cluster().dir, 'of-teams');
      await mkdir(directory, { recursive: true });
      await writeFile(join(directory, name), typeof content === 'string' ? content : JSON.stringify(content));
      return join(directory, name);
    }

    beforeAll(async () => {
      ({ variables } = JSON.parse(await ran('admin', 'key', 'create', 'ann', '--team', 'sales', '--json')));
      expect(await ran('admin', 'key', 'create', 'eve', '--team', 'ad-ops')).toMatch(/^(#.*\n)+(export \w+=\S+\n)+$/);
    });
    afterEach(() => void vi.stubEnv('FEITIAN_IDENTITY', undefined));

    it("the printed variables open the team's schema and bucket, and no others", async () => {
      const {
        PGHOST: host,
        PGPORT,
        PGUSER: user,
        PGPASSWORD: password,
        AWS_ENDPOINT_URL: endpoint,
        AWS_DEFAULT_REGION: region,
      } = variables;
      const sql = postgres({ host, port: Number(PGPORT), user, password, max: 1, onnotice: () => {} });
      onTestFinished(() => sql.end());
      await sql`create table sales.orders as select 1 as id`;
      await expect(sql`create table "ad-ops".orders (id int)`).rejects.toMatchObject({ code: '42501' });
      const credentials = { accessKeyId: variables.AWS_ACCESS_KEY_ID!, secretAccessKey: variables.AWS_SECRET_ACCESS_KEY! };
      const s3 = new S3({ endpoint, region, credentials, forcePathStyle: true });
      onTestFinished(() => s3.destroy());
      await s3.putObject({ Bucket: 'sales', Key: 'a', Body: 'a' });
      await expect(s3.putObject({ Bucket: 'ad-ops', Key: 'a', Body: 'a' })).rejects.toMatchObject({ name: 'AccessDenied' });
    });

    it("a member's job has its programs, counts for her, and is shown only to her team", async () => {
      await saved('say.sh', 'echo our-words >&2');
      const file = await saved('ours.json', { name: 'ours', user: 'eve', tasks: { t: { run: { command: ['sh', 'say.sh'] } } } });
      await ran('ann', 'job', 'submit', file, '--id', 'ours', '--wait');
      expect(await ran('ann', 'job', 'logs', 'ours')).toContain('our-words');
      const listed = (who: string) => as(who, (client) => listJobs(client, { limit: 9 }));
      await expect.poll(() => listed('ann')).toMatchObject([{ id: 'ours', user: 'ann', group: 'sales' }]);
      expect(await listed('eve')).toEqual([]);
      expect(await run('eve', 'job', 'status', 'ours')).toMatchObject({
        code: 1,
        stderr: 'feitian: PermissionDenied: user/eve may not see ours: that needs the right fuxi://local/quota/sales:read\n',
      });
    });

    it.each([
      ['table', 'new', 'from sales.orders'],
      ['files', 'new', "from 'pangu://local/teams/sales/*.csv'"],
      ['job id', 'ours', 'select 1'],
    ])("a member's job can't use the %s of another team", async (_, workflowId, sql) => {
      const args = [{ name: 'peek', quotaGroup: 'ad-ops', tasks: { t: { run: { sql }, output: 'pangu://local/teams/ad-ops/out' } } }];
      const refusal = await as('eve', (client) => client.workflow.start('fuxiJob', { workflowId, taskQueue, args })).catch(describeError);
      expect(refusal).toMatch(/^PermissionDenied: .* needs the right \S+sales/);
    });

    it('a schedule and its name belong to its team', async () => {
      const document = { ...JOB, schedule: { cron: '0 0 29 2 *' } };
      await as('ann', (client) => applySchedule(client, document));
      await expect.poll(() => as('ann', jobSchedules)).toHaveLength(1);
      await ran('ann', 'job', 'days', JOB.name);
      expect((await run('eve', 'job', 'days', JOB.name)).stderr).toContain('has no schedule and has never run');
      expect((await run('eve', 'job', 'days', JOB.name, '--group', 'sales')).stderr).toMatch(/PermissionDenied.*quota\/sales/);
      await as('eve', async (client) => {
        expect(await jobSchedules(client)).toEqual([]);
        const handle = scheduleHandle(client, JOB.name);
        const calls = [
          handle.pause(),
          handle.trigger(),
          handle.delete(),
          applySchedule(client, { ...document, quotaGroup: 'ad-ops' }),
          applySchedule(client, { ...document, name: 'new' }),
        ];
        expect(await Promise.all(calls.map(outcome))).toEqual(calls.map(() => 'PermissionDenied'));
      });
      await as('ann', (client) => scheduleHandle(client, JOB.name).delete());
    });

    it('every workflow type is started, seen and controlled as the manual says', async () => {
      await ran('admin', 'key', 'grant', 'ann', '--team', 'sales', ...rightsOf('sales'));
      for (const [who, role] of Object.entries({ eve: 'other', ann: 'member', admin: 'administrator' }))
        await as(who, async (client) => {
          for (const type of Object.keys(DECLARATIONS)) {
            const { input, ...allowed } = EXPECTED.get(type)!;
            const check = async (action: keyof typeof allowed, call: Promise<unknown>) =>
              expect(await outcome(call), `${who}: ${action} ${type}`).toBe(
                allowed[action].includes(role) ? 'allowed' : 'PermissionDenied',
              );
            const options = { workflowId: `idle-${type}`, taskQueue, workflowIdConflictPolicy: 'USE_EXISTING' } as const;
            if (who === 'eve') await cluster().temporal.workflow.start(type, { ...options, args: [input] });
            const handle = client.workflow.getHandle(options.workflowId);
            await check('see', handle.describe());
            await check('see', handle.fetchHistory());
            await check('start', client.workflow.start(type, { ...options, args: [input] }));
            if (who !== 'admin') await check('control', handle.cancel());
            if (who !== 'ann') await check('control', handle.terminate());
            if (who !== 'eve') continue;
            await check('see', handle.query('progress'));
            await check('control', handle.executeUpdate('pause'));
            await check('control', handle.signal('follow'));
          }
        });
      expect(await outcome(as('ann', (client) => client.workflow.count()))).toBe('PermissionDenied');
    });

    it('the audit log has changes and refusals under the name of the key', async () => {
      await expect
        .poll(() => ran('admin', 'audit', '--user', 'ann', '--limit', '1000'), { interval: 500 })
        .toMatch(/allowed .* start rdsRemove [\s\S]* refused .* call countWorkflowExecutions/);
    });

    it('a host that reaches only Temporal works without a key, and with one is held to its rights', async () => {
      const file = await saved('cluster.json', {
        ...cluster().cluster.info,
        nuwa: { kuafu: [], zookeeper: [] },
        processes: [],
        admin: { keyFile: '' },
      });
      const see = (who: string) => outcome(as(who, (client) => client.workflow.getHandle('ours').describe(), join(file, '..')));
      expect([await see(''), await see('ann'), await see('eve')]).toEqual(['allowed', 'allowed', 'PermissionDenied']);
    });

    it('a revoked key gets no client, and so can do nothing with any type', async () => {
      await ran('admin', 'key', 'revoke', 'ann');
      await expect.poll(() => outcome(as('ann', async () => {}))).toBe('Unauthenticated');
    });
  });
