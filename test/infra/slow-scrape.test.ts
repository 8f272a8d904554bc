/** A real Prometheus with the configuration of a cluster, and targets that answer slowly. */
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { localPrometheusConfig } from '../../infra/prometheus/local.ts';
import { freePort } from '../../infra/setup/ports.ts';
import { clearTestDirectories, newTestDirectory } from '../helpers/cluster-directories.ts';
import { startMonitoringProgram } from '../helpers/monitoring-program.ts';
import { ask } from '../helpers/prometheus.ts';
import { lacks } from '../helpers/requirements.ts';

afterAll(clearTestDirectories);

const TARGETS = [
  { role: 'temporal', instance: 'server' },
  { role: 'temporal', instance: 'its-role', rack: 'r1' },
  { role: 'worker', instance: 'worker' },
];

/** Answers as Shennong does, and as each of its targets after 6 s. @returns its address */
async function startSlowTargets(): Promise<string> {
  const server = createServer(({ url, headers }, response) => {
    const groups = TARGETS.map((labels) => ({ targets: [headers.host], labels }));
    if (url === '/sd') response.setHeader('content-type', 'application/json').end(JSON.stringify(groups));
    else setTimeout(() => response.setHeader('content-type', 'text/plain').end('numshards_gauge 512\n'), 6_000).unref();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close().closeAllConnections());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test.skipIf(lacks('promtool'))("only Temporal's server may take 6 s to export its metrics", { timeout: 120_000 }, async () => {
  const directory = await newTestDirectory();
  const config = join(directory, 'prometheus.yml');
  const rules = join(directory, 'rules.yaml');
  const httpTokenFile = join(directory, 'token');
  const address = `127.0.0.1:${await freePort()}`;
  await writeFile(rules, 'groups: []');
  await writeFile(httpTokenFile, 'secret');
  await writeFile(config, await localPrometheusConfig({ shennong: await startSlowTargets(), rules, httpTokenFile, prometheus: address }));
  const args = [`--config.file=${config}`, `--storage.tsdb.path=${join(directory, 'data')}`, `--web.listen-address=${address}`];
  await startMonitoringProgram('prometheus', args);

  const byInstance = async (query: string) =>
    Object.fromEntries((await ask(`http://${address}`, query)).map(({ metric, value }) => [metric.instance, value[1]]));
  await expect
    .poll(() => byInstance('up{job="feitian"}'), { timeout: 90_000, interval: 500 })
    .toEqual({ server: '1', 'its-role': '0', worker: '0' });
  expect(await byInstance('numshards_gauge')).toEqual({ server: '512' });
});
