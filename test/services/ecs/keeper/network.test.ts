import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { probeNode } from '../../../../services/ecs/probe-node.ts';

const { lacks } = await probeNode();
if (lacks.container) console.warn(`skipped: the firewall of machines, since ${lacks.container}`);

test.skipIf(lacks.container)('a guest reaches public addresses, and others only at the ports of its rules', async () => {
  const trial = fileURLToPath(new URL('network-trial.ts', import.meta.url));
  const { stdout } = await promisify(execFile)('unshare', ['--net', process.execPath, '--import', 'tsx', trial]);
  expect(JSON.parse(stdout)).toEqual({
    withoutRules: ['public'],
    withRules: ['public', 'private', 'machine', 'node'],
    otherPort: ['public'],
    withAll: ['public', 'cluster', 'private', 'linkLocal', 'shared'],
  });
});
