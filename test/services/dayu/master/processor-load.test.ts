import { spawn } from 'node:child_process';
import { expect, test } from 'vitest';
import { withProcessorTime } from '../../../../services/dayu/agent/processor-time.ts';
import type { Instance } from '../../../../services/dayu/agent-contract.ts';
import type { Application } from '../../../../services/dayu/contract.ts';
import { ProcessorLoad } from '../../../../services/dayu/master/processor-load.ts';

const instance = (node: string, pid: number | undefined, processorSeconds?: number): Instance => ({
  ...{ application: 'shop', role: 'web', node, version: '1.0.0', state: 'healthy', ports: {}, startedAtMs: 0, restarts: 0 },
  ...(pid === undefined ? {} : { pid }),
  ...(processorSeconds === undefined ? {} : { processorSeconds }),
});

test('the processor time of an instance is that of its process group', async () => {
  const busy = spawn('/bin/sh', ['-c', 'while :; do :; done & while :; do :; done'], { detached: true, stdio: 'ignore' });
  try {
    const used = async (): Promise<number | undefined> => (await withProcessorTime([instance('a', busy.pid)]))[0]!.processorSeconds;
    await expect.poll(used).toBeGreaterThan(0.1);
    expect(await withProcessorTime([instance('a', undefined)])).toEqual([instance('a', undefined)]);
  } finally {
    process.kill(-busy.pid!, 'SIGKILL');
  }
});

test('the load of a role is in percent of what one instance takes', async () => {
  const application = {
    application: 'shop',
    placements: [
      { node: 'a', version: '1.0.0' },
      { node: 'b', version: '1.0.0' },
    ],
    releases: [{ version: '1.0.0', descriptor: { roles: { web: { resources: { cpu: 0.5 } } } } }],
  } as unknown as Application;
  const said: Record<string, Instance[] | undefined> = {};
  const load = new ProcessorLoad(async (node) => said[node] ?? Promise.reject(new Error('no answer')));
  const at = (atMs: number, a: number, b: number | undefined, pidOfB = 2): Promise<number | undefined> => {
    Object.assign(said, { a: [instance('a', 1, a), { ...instance('a', 9, 99 * a), role: 'db' }], b: [instance('b', pidOfB, b)] });
    return load.of(application, 'web', atMs);
  };
  expect(await at(0, 10, 10)).toBeUndefined();
  expect(await at(2_000, 11, 10.5)).toBe(150);
  // Too soon to say anything new.
  expect(await at(2_100, 20, 20)).toBe(150);
  // A new process has just begun.
  expect(await at(4_000, 12, 50, 3)).toBe(100);
  expect(await at(6_000, 13, undefined, 3)).toBeUndefined();
  expect(await at(8_000, 14, 51, 3)).toBeUndefined();
  delete said.b;
  expect(await load.of(application, 'web', 10_000)).toBeUndefined();
});
