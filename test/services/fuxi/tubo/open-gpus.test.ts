import { chmod, chown, mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { silentLogger } from '../../../../services/base/log.ts';
import { runProgram } from '../../../../services/base/run-program.ts';
import { sandboxed } from '../../../../services/fuxi/runner/isolation/sandbox.ts';
import { openGpus } from '../../../../services/fuxi/tubo/open-gpus.ts';
import { lacksMounts } from '../../../helpers/requirements.ts';

/** Ordinary files stand for the devices, and scripts for NVIDIA's programs. */
let devices: string;
let warnings: string[];
const log = { ...silentLogger, warn: (_: unknown, event: string) => void warnings.push(event) } as typeof silentLogger;

beforeEach(async () => {
  warnings = [];
  devices = await mkdtemp(join(tmpdir(), 'feitian-test-devices-'));
  await chmod(devices, 0o755);
  await mkdir(join(devices, 'bin'));
});
afterEach(async () => {
  vi.unstubAllEnvs();
  await rm(devices, { recursive: true });
});

async function openWith(programs: Record<string, string>): Promise<number[]> {
  for (const [name, script] of Object.entries(programs))
    await writeFile(join(devices, 'bin', name), `#!/bin/sh\n${script}`, { mode: 0o755 });
  vi.stubEnv('PATH', join(devices, 'bin'));
  return await openGpus(log, devices).finally(() => vi.unstubAllEnvs());
}

test("NVIDIA's programs create the device files, and a node that still has none warns", async () => {
  await openWith({});
  expect(warnings).toEqual(['gpus.no-devices']);
  warnings = [];
  await openWith({ 'nvidia-modprobe': `[ "$*" = "-u -c 0" ] && : > ${devices}/nvidia-uvm` });
  expect(warnings).toEqual([]);
});

test.skipIf(lacksMounts())("only a task with GPUs gets the groups of their devices, and never root's", async () => {
  await mkdir(join(devices, 'dri'));
  const files = { kfd: [104, 0o660], 'dri/renderD128': [44, 0o660], nvidia0: [0, 0o660], nvidiactl: [45, 0o666], sda: [6, 0o660] } as const;
  for (const [name, [gid, mode]] of Object.entries(files)) {
    await writeFile(join(devices, name), '');
    await chown(join(devices, name), 0, gid);
    await chmod(join(devices, name), mode);
  }
  const sandbox = { uid: 54_321, hasNamespaces: true, gpuGroups: await openWith({}) };
  const script = 'id -G; cd /tmp; for file in kfd dri/* nvidia0 sda; do [ ! -w $file ] || echo $file; done';
  const printed = async (hasGpu: boolean): Promise<string> => {
    const [program, ...args] = sandboxed(['sh', '-c', script], sandbox, { workDirectory: '/', tmpDirectory: devices, hasGpu }).command;
    return (await runProgram(program!, args, { cwd: '/', timeoutMs: 30_000 })).stdout;
  };
  expect([await printed(true), await printed(false)]).toEqual(['54321 44 104\nkfd\ndri/renderD128\n', '54321\n']);
});
