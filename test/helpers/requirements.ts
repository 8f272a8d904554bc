/** What tests need of the computer. A test that is skipped says why with `lacks`, and the summary of the run lists it. */

import { appendFileSync } from 'node:fs';
import { expect } from 'vitest';
import { isInstalled } from './programs.ts';
import { canMount } from './small-disks.ts';

/**
 * A condition for `skipIf`. It reports a missing requirement to the runner, which fails the run in CI (test/runner/optional-in-ci.ts).
 * @param isPresent @default whether a program of that name is on PATH
 */
export function lacks(requirement: string, isPresent: boolean = isInstalled(requirement)): boolean {
  const report = process.env.FEITIAN_TEST_MISSING;
  if (!isPresent && report) appendFileSync(report, `${JSON.stringify([expect.getState().testPath, requirement])}\n`);
  return !isPresent;
}

export const lacksLinux = (): boolean => lacks('Linux', process.platform === 'linux');
export const lacksRoot = (): boolean => lacksLinux() || lacks('root', process.getuid?.() === 0);
export const lacksMounts = (): boolean => lacksRoot() || lacks('the right to mount', canMount());
