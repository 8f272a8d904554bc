import { once } from 'node:events';
import { readFile, stat, truncate } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { PutObjectCommand, S3Client } from '@aws-sdk/client-s3';
import type { WorkflowHandle } from '@temporalio/client';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { hostsAlerts } from '../../../dashboards/alerts/hosts.ts';
import { ALERT_GROUPS } from '../../../dashboards/alerts/index.ts';
import { DEFAULT_DASHBOARD_SETTINGS } from '../../../dashboards/board.ts';
import { DASHBOARDS } from '../../../dashboards/index.ts';
import { releaseHello } from '../../../infra/cli/demo/hello-releases.ts';
import { clusterLayoutOf } from '../../../infra/directory/layout.ts';
import { LOGS_BYTES_MAX } from '../../../infra/supervisor/limit-logs.ts';
import { applySchedule } from '../../../infra/temporal/job-schedules.ts';
import type { KeyPair } from '../../../services/oss/contract.ts';
import { queriesOf } from '../../dashboards/queries-of.ts';
import { newStoreDirectory } from '../../helpers/backup-store.ts';
import { failureOf, resultOf, type TestCluster } from '../../helpers/cluster.ts';
import { leftOf, recordOf } from '../../helpers/cluster-directories.ts';
import { isInstalled } from '../../helpers/programs.ts';
import { ask, rulesOf, substituted } from '../../helpers/prometheus.ts';
import { lacks } from '../../helpers/requirements.ts';
import { feitian } from '../../infra/feitian.ts';
import { ask as request } from '../../services/router/ask.ts';
import { QUIET_QUERIES, QUIET_SERIES, type Quiet } from './quiet-queries.ts';

/**
 * A real Prometheus on a running cluster: every query of every panel and every rule is put to it while jobs run. What a dashboard asks for and
 * nobody tells would be an empty panel, which no other test sees.
 */
const HAS_ALERTMANAGER = isInstalled('prometheus-alertmanager') || !lacks('alertmanager');

/** A job over a file of words, and one whose program fails each time. */
function job(name: string, map: string) {
  return {
    name,
    tasks: {
      map: { run: { command: ['sh', '-c', map] }, retry: { maxAttempts: 2 } },
      reduce: { run: { command: ['cut', '-f1'] }, instances: 2 },
    },
    pipes: [
      { source: { filePattern: 'pangu://local/in/*', splitBytes: 200_000 }, destination: { accessPoint: 'map:input' } },
      { source: { accessPoint: 'map:output' }, destination: { accessPoint: 'reduce:input' }, shuffle: 'hash' },
      { source: { accessPoint: 'reduce:output' }, destination: { filePattern: `pangu://local/out/${name}/` } },
    ],
  };
}

/** Ends the cluster. */
export const monitoringSuite = (cluster: () => TestCluster) =>
  describe.skipIf(lacks('prometheus'))('a cluster that is watched', () => {
    let dir: string;
    let backups: Awaited<ReturnType<typeof newStoreDirectory>>;
    let test: TestCluster;
    let prometheus: string;
    let longLog: string;
    /** Jobs go on during the whole check, so that rates of a minute have something to show. */
    const over = new AbortController();
    let working: Promise<void>;
    let underWay: WorkflowHandle;

    beforeAll(async () => {
      test = cluster();
      dir = test.dir;
      backups = await newStoreDirectory();
      prometheus = test.cluster.info.prometheus!;
      longLog = clusterLayoutOf(dir).logOf('router');
      await truncate(longLog, LOGS_BYTES_MAX); // a file with a hole, which takes no space
      await test.pangu.writeFile('/in/words', Buffer.from('to be or not to be\n'.repeat(20_000)), { parents: true });
      const failing = await test.submit(job('failing', 'cat >/dev/null; exit 3'));
      expect((await failureOf(failing)).message).toContain('exit code 3');
      for (const args of [
        ['mb', 'photos'],
        ['quota', 'set', 'photos', '--bytes', '1GiB'],
      ])
        expect(await feitian(['oss', ...args, '--dir', dir])).toMatchObject({ code: 0 });
      expect(await feitian(['ots', 'create', 'carts', '--key', 'id', '--dir', dir])).toMatchObject({ code: 0 });
      expect(await feitian(['ots', 'limit', 'carts', '--writes', '1', '--dir', dir])).toMatchObject({ code: 0 });
      expect(await feitian(['rds', 'create', 'shop', '--dir', dir])).toMatchObject({ code: 0 });
      // It never fires, but makes the first of the following jobs a scheduled one.
      await applySchedule(test.temporal, { ...job('work-0', 'cat'), schedule: { cron: '0 0 29 2 *' } });
      working = keepWorking();
      const role = { volumes: { data: { copyEveryMs: 1_000 } } };
      await releaseHello(test, '1.0.0', {}, role);
      await releaseHello(test, '2.0.0', { GREETING: 'hello again' }, role);
      await (await test.rollOut('1.0.0')).result();
      expect(await feitian(['backup', backups.directory, '--every', '1d', '--dir', dir])).toMatchObject({ code: 0 });
      // Stays under way: it waits for a person.
      underWay = await test.rollOut('2.0.0', { approval: true });
    });

    async function keepWorking(): Promise<void> {
      const { endpoint, region } = test.cluster.info.oss!;
      const credentials = JSON.parse(await readFile(clusterLayoutOf(dir).s3KeyFile, 'utf8')) as KeyPair;
      const s3 = new S3Client({ endpoint, region, credentials });
      const tables = new DynamoDB({ ...test.cluster.info.ots!, credentials, maxAttempts: 1 });
      await tables.updateTimeToLive({ TableName: 'carts', TimeToLiveSpecification: { AttributeName: 'until', Enabled: true } });
      for (let n = 0; !over.signal.aborted; n++) {
        await resultOf(await test.submit(job(`work-${n}`, 'tr -s " " "\\n"')));
        // The answer does not matter: the service is not there yet at first, and stops with the cluster.
        await request(test.cluster.info.router!.http).catch(() => {});
        await feitian(['sql', '-e', "select count(*) from 'pangu://local/in/words'", '--dir', dir]);
        await s3.send(new PutObjectCommand({ Bucket: 'photos', Key: `cat-${n}`, Body: 'meow' })).catch(() => {});
        // More than the limit allows.
        await Promise.allSettled(
          Array.from({ length: 10 }, () => tables.putItem({ TableName: 'carts', Item: { id: { S: `cart-${n}` } } })),
        );
        await delay(8_000, undefined, { signal: over.signal }).catch(() => {});
      }
      s3.destroy();
      tables.destroy();
    }

    afterAll(async () => {
      over.abort();
      await working;
      await backups.clear();
    });

    it('tells where its Prometheus answers, in cluster.json and to people', async () => {
      expect(prometheus).toMatch(/^http:\/\/127\.0\.0\.1:\d+$/);
      expect((await feitian(['status', '--dir', dir])).stdout).toMatch(new RegExp(`^Prometheus +${prometheus}$`, 'm'));
      if (HAS_ALERTMANAGER) expect(test.cluster.info.alertmanager).toMatch(/^http:/);
    });

    it('has every process scraped, with its role and node', async () => {
      const { processes } = test.cluster.info;
      const others = ['postgres', 'prometheus', 'grafana'];
      const wanted = processes.filter(({ role }) => !others.includes(role)).map(({ role, node }) => `${role} ${node ?? ''}`);
      wanted.push(`rds-keeper ${JSON.parse((await feitian(['rds', 'status', 'shop', '--json', '--dir', dir])).stdout).primary}`);
      const up = async () => (await ask(prometheus, 'up{role!=""} == 1')).map(({ metric }) => `${metric.role} ${metric.node ?? ''}`).sort();
      await expect.poll(up, { interval: 500 }).toEqual(wanted.sort());
    });

    it('gives data to every query of every dashboard, but those that are listed with a reason', async () => {
      const all = DASHBOARDS.flatMap((build) => {
        const { title, ...dashboard } = build(DEFAULT_DASHBOARD_SETTINGS);
        return queriesOf({ title, ...dashboard }).map((query) => ({ ...query, dashboard: title!.replace('Feitian / ', '') }));
      });
      const coveredBy = (quiet: Quiet) => all.filter((each) => isCovered(each, quiet));
      expect(QUIET_QUERIES.filter((quiet) => coveredBy(quiet).length === 0)).toEqual([]);
      // Only the agents of hosts report to the dashboard Hosts.
      const mayBeEmpty = new Set([...QUIET_QUERIES.flatMap(coveredBy), ...all.filter(({ dashboard }) => dashboard === 'Hosts')]);
      let left = all;
      const empty = async (): Promise<string[]> => {
        const found: typeof all = [];
        for (const each of left) {
          const expression = substituted(each.expression);
          await ask(prometheus, expression);
          // A stat that says 0 where there is nothing must still have something to say it of.
          const samples = await ask(prometheus, expression.replaceAll(' or vector(0)', ''));
          if (samples.length === 0 && !mayBeEmpty.has(each)) found.push(each);
        }
        left = found;
        return left.map(({ dashboard, panel, expression }) => `${dashboard}, ${panel}: ${substituted(expression)}`);
      };
      await expect.poll(empty, { timeout: 90_000, interval: 2_000 }).toEqual([]);
    });

    it("stores less than half of what Temporal's server exports", async () => {
      const [share] = await ask(prometheus, 'scrape_samples_post_metric_relabeling{role="temporal"} / scrape_samples_scraped');
      expect(Number(share?.value[1])).toBeLessThan(0.5);
      expect(await ask(prometheus, 'temporal_workflow_completed')).toEqual([]);
    });

    it('gives values to every choice of a dashboard', async () => {
      for (const build of DASHBOARDS) {
        for (const { name, type, definition } of build(DEFAULT_DASHBOARD_SETTINGS).templating.list ?? []) {
          const metric = /^label_values\((\w+), /.exec(definition ?? '')?.[1];
          if (type !== 'query') continue;
          await expect.poll(() => ask(prometheus, `count by (${name}) (${metric})`), { message: `$${name}` }).not.toEqual([]);
        }
      }
    });

    it('has every rule evaluated without an error, over metrics that are there', async () => {
      const alerts = ALERT_GROUPS.flatMap((group) => group.alerts);
      const rules = await rulesOf(prometheus);
      expect(rules.map(({ name }) => name).sort()).toEqual(alerts.map(({ name }) => name).sort());
      await expect.poll(async () => (await rulesOf(prometheus)).filter(({ health }) => health !== 'ok')).toEqual([]);
      for (const { name, expression } of alerts) {
        await ask(prometheus, expression);
        // Only hosts have these metrics. test/cluster/hosts/hosts-monitoring.test.ts checks them.
        if (hostsAlerts.alerts.some((alert) => alert.name === name)) continue;
        for (const [found] of expression.matchAll(/\b(feitian_\w+|up)\b(\{[^}]*\})?/g)) {
          // What an alert excludes may be all that is there.
          const selector = found.replace(/\w+![=~]"[^"]*",?/g, '');
          if (Object.hasOwn(QUIET_SERIES, selector)) continue;
          await expect.poll(() => ask(prometheus, selector), { message: `${name} goes by ${selector}` }).not.toEqual([]);
        }
      }
    });

    it('fires an alert for the job that failed', async () => {
      const state = async () => (await rulesOf(prometheus)).find(({ name }) => name === 'JobFailing')?.state;
      await expect.poll(state).toBe('firing');
    });

    // Alertmanager waits before it tells of an alert, so wait for all alerts at once.
    describe.skipIf(!HAS_ALERTMANAGER).concurrent('its Alertmanager', () => {
      it('sends people a test message, and then the alerts', async ({ expect }) => {
        const got: string[] = [];
        const hook = createServer(async (request, response) => {
          got.push(await text(request));
          response.end();
        });
        hook.listen(0, '127.0.0.1');
        await once(hook, 'listening');
        const url = `http://127.0.0.1:${(hook.address() as AddressInfo).port}/`;
        const told = `alerts go to ${url}\ntest message to ${url}: accepted\n`;
        expect(await feitian(['events', '--notify', url, '--dir', dir])).toMatchObject({ code: 0, stdout: told });
        expect(got.join()).toContain('TestMessage');
        await expect.poll(() => got.join()).toContain('JobFailing');
        hook.close();
        hook.closeAllConnections();
        const failed = { code: 1, stderr: expect.stringContaining(`the test message to ${url} failed: `) };
        expect(await feitian(['events', '--notify', url, '--dir', dir])).toMatchObject(failed);
        expect(await feitian(['events', '--notify', 'none', '--dir', dir])).toMatchObject({ code: 0, stdout: 'alerts go to nobody\n' });
      });

      it('records that a node went down, and that it came back', async ({ expect }) => {
        const eventsOfNode = async (): Promise<string[]> => {
          const { stdout } = await feitian(['events', '--dir', dir, '--json']);
          const { events } = JSON.parse(stdout) as { events: { alert: string; node?: string; state: string }[] };
          return events.filter(({ alert, node }) => alert === 'NodeDown' && node === 'node-2').map(({ state }) => state);
        };
        await test.cluster.holdNode('node-2');
        await expect.poll(eventsOfNode, { timeout: 90_000, interval: 1_000 }).toEqual(['firing']);
        await test.cluster.releaseNode('node-2');
        await expect.poll(eventsOfNode, { timeout: 90_000, interval: 1_000 }).toEqual(['resolved']);
      });
    });

    it('has shortened a log that was too long', async () => {
      await expect.poll(async () => (await stat(longLog)).size).toBeLessThan(LOGS_BYTES_MAX);
    });

    it('goes on with what it has measured after Prometheus was killed', async () => {
      const before = Date.now() / 1000;
      const { pid } = await test.cluster.kill('prometheus');
      await test.cluster.awaitRestart('prometheus', undefined, pid!);
      const past = await ask(prometheus, `count(up @ ${before.toFixed(0)})`);
      expect(Number(past[0]?.value[1])).toBeGreaterThan(5);
    });

    it('leaves no process, no port and no file that says it is up', async () => {
      await underWay.executeUpdate('abort');
      await underWay.result();
      over.abort();
      await working;
      const record = await recordOf(dir);
      expect(record.processes.map(({ name }) => name)).toContain('prometheus');
      await test.stop();
      expect(await leftOf(dir, record)).toEqual([]);
    });
  });

function isCovered(query: { dashboard: string; panel: string; expression: string }, quiet: Quiet): boolean {
  return query.dashboard === quiet.dashboard && query.panel === quiet.panel && query.expression.includes(quiet.with ?? '');
}
