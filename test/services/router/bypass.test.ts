import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { runProgram } from '../../../services/base/run-program.ts';
import { lacksFirewall } from '../sandbox/connect-as.ts';

test.skipIf(lacksFirewall())('the kernel forwards to the primary for as long as the router allows it', { timeout: 120_000 }, async () => {
  const trial = fileURLToPath(new URL('bypass-trial.ts', import.meta.url));
  const { stdout } = await runProgram('unshare', ['--net', process.execPath, '--import', 'tsx', trial], { timeoutMs: 110_000 });
  expect(stdout).toContain('a router that stops leaves nothing');
});
