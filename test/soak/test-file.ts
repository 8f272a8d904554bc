import { spawnSync } from 'node:child_process';

/** A soak that runs the test runner once. */
export const testRun =
  (filters: string[], variables: Record<string, string> = {}) =>
  async () => ({
    run({ seed }: { seed?: number }): void {
      const env = { ...process.env, ...variables, ...(seed === undefined ? {} : { FEITIAN_SEED: String(seed) }) };
      const args = ['infra/bootstrap.mjs', 'test:all', ...filters];
      if (spawnSync(process.execPath, args, { stdio: 'inherit', env }).status !== 0) process.exit(1);
    },
  });

/** A soak that runs one test file of this folder. */
export const testFile = (name: string) => testRun([`test/soak/${name}.test.ts`]);
