import { once } from 'node:events';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PassThrough, Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { describe, expect, onTestFinished, test } from 'vitest';
import { GuestConsole } from '../../../../services/ecs/keeper/console.ts';
import { makeControlGroup } from '../../../../services/ecs/keeper/control-group.ts';

describe('the console', () => {
  async function logOf(...chunks: Buffer[]): Promise<string[]> {
    const [lines, output] = [[] as string[], Readable.from(chunks)];
    new GuestConsole((line) => lines.push(line)).show(output);
    await once(output, 'end');
    return lines;
  }

  test('logs whole lines without control characters, each with a mark', async () => {
    const bytes = Buffer.from('\x1b[32m飞天\x1b[0m\r\n\r\n{"msg":"x"}\x07\r\nlogin: ');
    expect(await logOf(bytes.subarray(0, 7), bytes.subarray(7))).toEqual(['| 飞天', '| {"msg":"x"}', '| login: ']);
  });

  test('says when it leaves out a flood', async () => {
    const lines = await logOf(...Array.from({ length: 1_000 }, () => Buffer.alloc(65_536, 'x')));
    expect(lines.length).toBeLessThan(40);
    expect(lines.at(-1)).toContain('prints too much');
  });

  test('shows the last output to a viewer, and passes on what it types', async () => {
    const [console, output, keyboard] = [new GuestConsole(() => {}), new PassThrough(), new PassThrough()];
    console.show(output);
    output.end('login: ');
    await once(output, 'end');
    expect(await text(console.attach(() => keyboard).end('root\n'))).toBe('login: ');
    expect(keyboard.read().toString()).toBe('root\n');
  });
});

test('a control group of version 2 gets its limits, and is measured', async () => {
  const root = await mkdtemp(join(tmpdir(), 'feitian-test-cgroup-'));
  onTestFinished(() => rm(root, { recursive: true }));
  await writeFile(join(root, 'cgroup.controllers'), 'cpu memory pids');
  const { directories, use } = await makeControlGroup({ name: 'm', pid: 4_711 }, { cpu: 0.5, memoryMiB: 256 }, root);
  expect(directories).toEqual([join(root, 'm', 'guest')]);
  expect(await readFile(join(root, 'm', 'cgroup.subtree_control'), 'utf8')).toBe('+cpu +memory +pids');
  const limits = await Promise.all(['cpu.max', 'memory.max'].map((file) => readFile(join(root, 'm', file), 'utf8')));
  expect(limits).toEqual(['50000 100000', '268435456']);
  await writeFile(join(root, 'm', 'cpu.stat'), 'usage_usec 1500000\nuser_usec 1\n');
  await writeFile(join(root, 'm', 'memory.current'), '4096\n');
  expect(await use()).toEqual({ cpuSeconds: 1.5, memoryBytes: 4_096 });
});
