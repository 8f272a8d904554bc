import { spawnSync } from 'node:child_process';

/** Runs test files once, or all without a filter, and exits if one fails. The runner draws a seed unless it gets one. */
export function runTests(filters: readonly string[], seed: number | undefined, variables: Record<string, string> = {}): void {
  const env = { ...process.env, ...variables, ...(seed === undefined ? {} : { FEITIAN_SEED: String(seed) }) };
  if (spawnSync(process.execPath, ['infra/bootstrap.mjs', 'test:all', ...filters], { stdio: 'inherit', env }).status !== 0) process.exit(1);
}
