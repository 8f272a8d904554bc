import { execFile } from 'node:child_process';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, onTestFinished, test } from 'vitest';
import { QEMU } from '../../../services/ecs/core/qemu-arguments.ts';
import { whyNoUserNamespaces } from '../../../services/ecs/core/user-namespaces.ts';
import { bootProblem } from '../../../services/ecs/probe-node.ts';
import { lacks } from '../../helpers/requirements.ts';

const MODULE = new URL('../../../services/ecs/probe-node.ts', import.meta.url).href;

/** Asks in a process whose QEMU is this shell script. */
async function problemWith(qemu: string): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), 'feitian-test-probe-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  await writeFile(join(directory, QEMU), `#!/bin/sh\n${qemu}\n`, { mode: 0o755 });
  const program = `console.log(await (await import(${JSON.stringify(MODULE)})).bootProblem('emulation'))`;
  const env = { ...process.env, PATH: `${directory}:${process.env.PATH}` };
  return (await promisify(execFile)(process.execPath, ['--import', 'tsx', '--input-type=module', '-e', program], { env })).stdout.trim();
}

test.each([
  [{ 'kernel.apparmor_restrict_unprivileged_userns': '1\n' }, /^AppArmor forbids .*kernel.apparmor_restrict_unprivileged_userns=0/],
  [{ 'kernel.apparmor_restrict_unprivileged_userns': '0\n', 'kernel.unprivileged_userns_clone': '0\n' }, /unprivileged_userns_clone=1/],
  [{ 'user.max_user_namespaces': '0\n' }, /max_user_namespaces=10000/],
  [{ 'kernel.unprivileged_userns_clone': '1\n', 'user.max_user_namespaces': '500\n' }, /^undefined$/],
])('names the setting of %j that forbids user namespaces', (settings, reason) => {
  expect(String(whyNoUserNamespaces(settings))).toMatch(reason);
});

describe('the trial boot', () => {
  test.skipIf(lacks(QEMU))('succeeds with a QEMU that works', async () => {
    await expect.poll(() => bootProblem('emulation')).toBeUndefined();
  });

  test.skipIf(lacks(QEMU))('fails if the guest boots, but runs only 8 million instructions a second', async () => {
    expect(await problemWith(`PATH=\${PATH#*:}; exec ${QEMU} -icount shift=7,align=on "$@" >/dev/null`)).toBe('still running after 5 s');
  });

  test('fails with a guest that hangs, and with a QEMU that ends before its guest has run', async () => {
    const problems = await Promise.all(['exec sleep 600', 'echo "failed to initialize kvm" >&2; exit 1', 'exit 0'].map(problemWith));
    expect(problems).toEqual(['still running after 5 s', 'failed to initialize kvm', 'it ended before it had booted']);
  });
});
