/** Status, logs and alerts of a cluster of hosts with a real Prometheus and Alertmanager on each. The tests follow each other. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { DEFAULT_DASHBOARD_SETTINGS } from '../../../dashboards/board.ts';
import { hostsDashboard } from '../../../dashboards/hosts.ts';
import { monitoringUrl } from '../../../infra/hosts/monitoring.ts';
import type { ClusterReport } from '../../../services/hosts/status-contract.ts';
import { queriesOf } from '../../dashboards/queries-of.ts';
import { fetchPrograms, untilWhole } from '../../helpers/host-faults.ts';
import { canCreateHosts, TestHosts } from '../../helpers/hosts.ts';
import { type Sample, substituted } from '../../helpers/prometheus.ts';
import { lacks, lacksRoot } from '../../helpers/requirements.ts';
import type { TestHost } from '../../helpers/test-host.ts';

const PATIENT = { timeout: 150_000, interval: 5_000 };
const isSkipped = lacksRoot() || lacks('network namespaces', canCreateHosts()) || lacks('prometheus') || lacks('curl');

/** Prints the output and the time, for the person who runs the test. */
async function shown(host: TestHost, ...args: string[]) {
  const startedMs = performance.now();
  const ended = await host.run(args);
  console.log(
    `${host.name}$ ${args.join(' ')} (${Math.round(performance.now() - startedMs)} ms)\n${ended.stdout.slice(-2_500)}${ended.stderr}`,
  );
  return ended;
}

/** Only hosts reach Prometheus. */
async function ask(host: TestHost, query: string): Promise<Sample[]> {
  const url = `${monitoringUrl(host, 'prometheus')}/api/v1/query?${new URLSearchParams({ query })}`;
  return JSON.parse((await host.spawn(['curl', '-s', '--noproxy', '*', url]).ended).stdout).data.result;
}

describe.skipIf(isSkipped)('monitored hosts', { timeout: 600_000 }, () => {
  let hosts: TestHosts;
  let [h1, h2, h3] = [] as unknown as [TestHost, TestHost, TestHost];
  let hasFailed = false;
  const notified: string[] = [];
  const receiver = createServer(async (request, response) => {
    const { alerts } = (await json(request)) as { alerts: { status: string; labels: Record<string, string> }[] };
    notified.push(...alerts.map(({ status, labels }) => `${labels.alertname} ${labels.node} ${status}`));
    response.end();
  });

  beforeAll(async () => {
    await fetchPrograms();
    hosts = await TestHosts.create(3);
    [h1, h2, h3] = hosts.all as [TestHost, TestHost, TestHost];
    await once(receiver.listen(0, hosts.address), 'listening');
    const join = await h1.init();
    await shown(h1, 'status');
    // The later hosts must get both.
    await h1.feitian('events', '--notify', `http://${hosts.address}:${(receiver.address() as AddressInfo).port}/`);
    await h1.feitian('fs', 'put', 'package.json', '/early');
    await Promise.all([h2.join(join), h3.join(join)]);
    await shown(h2, 'status');
    await untilWhole(h2);
  }, 2_400_000);
  afterEach(({ task }) => {
    hasFailed ||= task.result?.state === 'fail';
  });
  afterAll(async () => {
    receiver.close();
    await hosts?.remove({ keepsLogs: hasFailed });
  });

  it('restart a hung process by one remedy', async () => {
    expect((await shown(h2, 'health', '--all')).stdout).toContain('3 hosts; survives the loss of any one');
    const router = async () =>
      (JSON.parse((await h2.run(['status', '--json'])).stdout) as ClusterReport).hosts[2]!.status?.processes.find(
        ({ name }) => name === 'router',
      );
    await h3.shell(`kill -STOP ${(await router())!.pid}`);
    expect((await shown(h2, 'status')).stdout).toContain('h3: router does not answer');
    await expect.poll(router, PATIENT).toMatchObject({ state: 'ready', restarts: 1 });
    expect((await shown(h2, 'events')).stdout.match(/kill router/g)).toHaveLength(1);
  });

  it('give data to the dashboard', async () => {
    for (const { panel, expression } of queriesOf(hostsDashboard(DEFAULT_DASHBOARD_SETTINGS))) {
      const samples = await ask(h1, substituted(expression));
      if (panel !== 'Cut connections') expect.soft(samples, expression).not.toEqual([]);
    }
    await expect.poll(() => ask(h1, 'numshards_gauge'), PATIENT).toHaveLength(3);
    await expect.poll(() => ask(h1, 'alertmanager_cluster_members == 3'), PATIENT).toHaveLength(3);
  });

  it('tell once that the first host is frozen', async () => {
    await h1.freeze();
    expect.soft((await shown(h2, 'status')).stdout).toContain('3 hosts, 1 down');
    expect
      .soft(await shown(h2, 'logs', 'postgres', '--since', '20s'))
      .toMatchObject({ code: 1, stderr: expect.stringContaining('no answer from h1') });
    await expect.poll(() => notified, PATIENT).toContain('HostDown h1 firing');
    expect.soft((await shown(h3, 'health', '--all')).stdout).toContain('--replace h1');
    expect.soft((await shown(h3, 'status')).stdout).toContain('does not survive the loss of another');
    // By this time, every Alertmanager has had its turn.
    await expect.poll(() => ask(h3, 'time() - ALERTS_FOR_STATE{alertname="HostDown"} > 75'), PATIENT).toHaveLength(1);
    const { stdout: events } = await shown(h3, 'events');
    expect.soft(events).not.toMatch(/MessagesNotSent|NuwaWithoutLeader|hangs: .* on h1/);
    expect(events.match(/HostDown/g)).toHaveLength(1);
    expect(notified.filter((each) => each.startsWith('HostDown'))).toEqual(['HostDown h1 firing']);
  });

  it('answer without a majority, and show logs without an agent', async () => {
    await h2.kill();
    await expect.poll(() => ask(h3, 'feitian_zhongkui_revocations_age_seconds{role="agent"} > 35'), PATIENT).not.toEqual([]);
    for (const verb of ['status', 'health'])
      expect
        .soft(await shown(h3, verb))
        .toMatchObject({ code: 1, stdout: expect.stringContaining('3 hosts, 2 down; the cluster is not available') });
    await h2.powerOn();
    expect((await shown(h2, 'logs', 'agent', '--since', '1h')).stdout).toMatch(/h2 agent +info host.started/);
  });
});
