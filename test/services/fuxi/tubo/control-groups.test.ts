import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { openControlGroups } from '../../../../services/fuxi/tubo/control-groups.ts';
import { lacks } from '../../../helpers/requirements.ts';
import { failureOf, type NodeUnderTest, okay, startNodeUnderTest } from '../runner/node-under-test.ts';

const hasGroups = process.getuid?.() === 0 && (await openControlGroups()) !== undefined;

describe.skipIf(lacks('cgroup v2', hasGroups))('with control groups, inside a sandbox', () => {
  let node: NodeUnderTest;
  beforeAll(async () => {
    node = await startNodeUnderTest({ useSandbox: true });
  });
  afterAll(() => node?.stop());

  const sh = (script: string) => ({ command: ['sh', '-c', script] });

  test('a program that needs more memory than its grant is killed at once, with that reason', async () => {
    const job = await node.job();
    const hog = { command: ['python3', '-c', 'x = bytearray(1 << 30)'] };
    const { message } = failureOf(await job.run({ task: 'hog', program: hog, memoryMiB: 64 }));
    expect(message).toContain('it needed more than "resources.memoryMiB" of its task, which is 64');
    okay(await job.run({ task: 'next', program: sh('true'), memoryMiB: 64 }));
  });

  test('each container has its own group, with its share of the processors', async () => {
    const job = await node.job();
    const output = { kind: 'files', directory: await job.directory('out') } as const;
    const read = 'cd /sys/fs/cgroup$(sed -n s/^0:://p /proc/self/cgroup) && cat cpu.max cpu.weight pids.max';
    okay(await job.run({ task: 'out', program: sh(read), output }));
    expect(String(await node.pangu.readFile(`${output.directory}/00000.1`))).toBe('100000 100000\n100\n1100\n');
  });
});
