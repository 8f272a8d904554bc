/** One real use of each service that the rest of CI's core leaves out. The released clusters use RDS, OTS and OSS. */

import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { probeNode } from '../../../services/ecs/probe-node.ts';
import { openCluster, type TestCluster } from '../../helpers/cluster.ts';
import { clearTestDirectories, newTestDirectory } from '../../helpers/cluster-directories.ts';
import { ask as askPrometheus } from '../../helpers/prometheus.ts';
import { lacks } from '../../helpers/requirements.ts';
import { writeSmallApp } from '../../helpers/small-app.ts';
import { commandsOf } from '../../services/ecs/commands.ts';
import { addDebian } from '../../services/ecs/debian.ts';
import { ask } from '../../services/router/ask.ts';

const noContainers = lacks('system containers (systemd-nspawn, as root)', !(await probeNode()).lacks.container);

let cluster: TestCluster;
let scratch: string;
const { feitian, ecs, ssh } = commandsOf(() => cluster);
beforeAll(async () => {
  scratch = await newTestDirectory();
  cluster = await openCluster({ nodes: 1, cpuPerNode: 4, memoryMiBPerNode: 8_192, monitoring: true });
});
afterAll(async () => {
  await cluster?.stop();
  await clearTestDirectories();
});

test('a pushed app answers through the router', async () => {
  await feitian('app', 'push', await writeSmallApp(join(scratch, 'app')));
  const { text } = await ask(cluster.cluster.info.router!.http, { path: '/' });
  expect(JSON.parse(text)).toEqual({ pid: expect.any(Number), version: expect.any(String) });
});

test('a backup gives a deleted file back', async () => {
  await cluster.pangu.writeFile('/kept', 'for years');
  await feitian('backup', join(scratch, 'backups'));
  await cluster.pangu.rm('/kept', { skipTrash: true });
  await feitian('restore', join(scratch, 'backups'), '--file', '/kept', '--to', join(scratch, 'kept'));
  expect(await readFile(join(scratch, 'kept'), 'utf8')).toBe('for years');
});

test.skipIf(lacks('prometheus'))("Prometheus scrapes the cluster's processes", async () => {
  await expect.poll(() => askPrometheus(cluster.cluster.info.prometheus!, 'min(up) == 1 and count(up) > 2')).toHaveLength(1);
});

test.skipIf(noContainers || lacks('mmdebstrap'))('a system container boots, and runs a command', { timeout: 1_200_000 }, async () => {
  await addDebian(cluster);
  await ecs('create', 'dev', '--container');
  expect(await ssh('dev', 'hostname')).toBe('dev');
});
