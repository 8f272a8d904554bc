/** Stops a real Prometheus while an alert about a job fires. */
import { setTimeout as delay } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { sendSignal } from '../../../services/base/process.ts';
import type { Anomaly } from '../../../services/shennong/contract.ts';
import { openCluster, type TestCluster } from '../../helpers/cluster.ts';
import { eventually } from '../../helpers/eventually.ts';
import { ask } from '../../helpers/prometheus.ts';
import { lacks } from '../../helpers/requirements.ts';
import { sh, shortJobs } from '../../helpers/short-jobs.ts';
import { feitian } from '../../infra/feitian.ts';

const SLOW = { timeout: 330_000, interval: 2_000 };
/** Longer than Prometheus's `lookback-delta`. */
const PAUSE_MS = 38_000;
/** Longer than the `group_interval` of alertmanager.yml. */
const GROUP_INTERVAL_MS = 35_000;

describe.skipIf(lacks('prometheus') || lacks('amtool'))('an alert about a job', { timeout: 600_000 }, () => {
  let test: TestCluster;
  let firstRecords: Anomaly[];
  const { run, fail } = shortJobs(() => test);
  const tasksWith = (script: string) => ({ only: { run: sh(script), retry: { maxAttempts: 1 } } });

  async function records(): Promise<Anomaly[]> {
    const { events } = JSON.parse((await feitian(['events', '--json', '--dir', test.dir])).stdout) as { events: Anomaly[] };
    return events.filter(({ alert }) => alert === 'JobFailing');
  }

  async function startsInAlertmanager(): Promise<number[]> {
    const response = await fetch(`${test.cluster.info.alertmanager}/api/v2/alerts?filter=alertname=JobFailing`);
    return ((await response.json()) as { startsAt: string }[]).map(({ startsAt }) => Date.parse(startsAt));
  }

  async function whileStopped(role: string, act: () => Promise<unknown>): Promise<void> {
    const { pid = 0 } = (await test.cluster.refresh()).processes.find((each) => each.role === role) ?? {};
    expect(pid).toBeGreaterThan(0);
    process.kill(pid, 'SIGSTOP');
    await act().finally(() => sendSignal(pid, 'SIGCONT'));
  }

  /** Resolves when the series has a sample that is more than `afterMs` in the future. */
  async function awaitSample(series: string, afterMs: number): Promise<void> {
    const query = `timestamp(${series}) > ${(Date.now() + afterMs) / 1000}`;
    await expect.poll(() => ask(`${test.cluster.info.prometheus}`, query), SLOW).not.toEqual([]);
  }

  beforeAll(async () => {
    test = await openCluster({ nodes: 1, monitoring: true, together: false });
    expect((await fail(tasksWith('exit 1'))).message).toContain('exit code 1');
    await eventually(async () => expect(await records()).toMatchObject([{ state: 'firing' }]), SLOW.timeout, SLOW.interval);
    firstRecords = await records();
  }, 400_000);
  afterAll(() => test?.stop());

  it('goes on when two evaluations are over 30 s apart', async () => {
    // Without Shennong, no scrape can renew the states before the next evaluation.
    await whileStopped('shennong', async () => {
      await whileStopped('prometheus', () => delay(PAUSE_MS));
      await awaitSample('up', 10_000);
    });
    await awaitSample('ALERTS{alertname="JobFailing"}', 10_000);
    expect(await startsInAlertmanager()).toEqual(firstRecords.map(({ startsAtMs }) => startsAtMs));
    expect(await records()).toEqual(firstRecords);
  });

  it('keeps its record when Alertmanager has given up on Prometheus, until the job succeeds', async () => {
    await whileStopped('prometheus', async () => {
      await expect.poll(startsInAlertmanager, SLOW).toEqual([]);
      // Alertmanager reports the end with its next message of that group.
      await delay(GROUP_INTERVAL_MS);
    });
    await expect.poll(startsInAlertmanager, SLOW).toHaveLength(1);
    expect(await records()).toEqual(firstRecords);

    await run(tasksWith('exit 0'));
    await expect.poll(records, SLOW).toMatchObject([{ state: 'resolved', startsAtMs: firstRecords[0]!.startsAtMs }]);
  });
});
