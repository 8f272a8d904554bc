import { spawnSync } from 'node:child_process';

/** A soak that runs one test file of this folder once, through the test runner. */
export const testFile = (name: string) => async () => ({
  run({ seed }: { seed?: number }): void {
    const env = { ...process.env, ...(seed === undefined ? {} : { FEITIAN_SEED: String(seed) }) };
    const args = ['infra/bootstrap.mjs', 'test:all', `test/soak/${name}.test.ts`];
    if (spawnSync(process.execPath, args, { stdio: 'inherit', env }).status !== 0) process.exit(1);
  },
});
