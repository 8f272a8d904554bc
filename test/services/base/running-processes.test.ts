import { expect, test } from 'vitest';
import { parsePsLine, runningProcesses } from '../../../services/base/running-processes.ts';

test('the running processes include this one, with what it uses', async () => {
  const own = (await runningProcesses()).find(({ pid }) => pid === process.pid)!;
  expect(own).toMatchObject({ group: expect.any(Number), uid: process.getuid!() });
  expect(own.processorSeconds).toBeGreaterThan(0);
  expect(await own.memoryKiB()).toBeGreaterThan(10_000);
  expect(Math.abs(Math.log2((own.residentKiB * 1_024) / process.memoryUsage.rss()))).toBeLessThan(1);
});

test('what ps prints is understood, also for processes that have used days', async () => {
  expect(parsePsLine('  12  10   501  2048   1:02.50')).toMatchObject({ pid: 12, group: 10, uid: 501, processorSeconds: 62.5 });
  expect(parsePsLine('12 10 0 2048 2-01:00:01').processorSeconds).toBe(2 * 86_400 + 3_601);
  expect(await parsePsLine('12 10 0 2048 0:00').memoryKiB()).toBe(2_048);
});
