import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { probeNode } from '../../../../services/ecs/probe-node.ts';
import { lacks } from '../../../helpers/requirements.ts';

const noContainers = lacks('system containers (systemd-nspawn, as root)', !(await probeNode()).lacks.container);

async function trial(file: string): Promise<unknown> {
  const path = fileURLToPath(new URL(file, import.meta.url));
  return JSON.parse((await promisify(execFile)('unshare', ['--net', process.execPath, '--import', 'tsx', path])).stdout);
}

test.skipIf(noContainers)('a guest reaches public addresses, and others only at the ports of its rules', async () => {
  expect(await trial('network-trial.ts')).toEqual({
    withoutRules: ['public'],
    withRules: ['public', 'private', 'machine', 'node'],
    otherPort: ['public'],
    withAll: ['public', 'cluster', 'private', 'shared'],
    closedByNode: ['public', 'private'],
  });
});

test.skipIf(noContainers)('a connection through the bridge survives a move to another computer, and ends with its rule', async () => {
  expect(await trial('bridge-trial.ts')).toEqual({
    withRoute: expect.stringContaining('has a route to 10.0.0.0/8'),
    twice: expect.stringContaining('already has an ECS bridge'),
    open: true,
    closed: 'ECONNREFUSED',
    fromGuest: expect.stringContaining('Connection refused'),
    moved: true,
    devicesLeft: ['lo', 'wire'],
    restarted: true,
    denied: 'ECONNRESET',
  });
});
