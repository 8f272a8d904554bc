import { availableParallelism } from 'node:os';
import { fileURLToPath } from 'node:url';
import { defineConfig } from 'vitest/config';
import { LongestFirst } from './order.ts';

/** Tests of whole clusters: each starts a dozen processes. */
const CLUSTERS = 'test/cluster/**/*.test.ts';

export default defineConfig({
  root: fileURLToPath(new URL('../..', import.meta.url)),
  test: {
    projects: [
      // `npm test`. Small files wait for disks and timers a third of their time, so use one more worker than there are cores.
      {
        extends: true,
        test: { name: 'rooms', include: ['test/**/*.test.ts'], exclude: [CLUSTERS], maxWorkers: availableParallelism() + 1 },
      },
      // `npm run test:clusters`. Many of them wait for timeouts, so two run at a time also on two cores.
      {
        extends: true,
        test: {
          name: 'clusters',
          include: [CLUSTERS],
          maxWorkers: Math.max(2, Math.ceil(availableParallelism() / 2)),
          sequence: { groupOrder: 1 },
        },
      },
    ],
    sequence: { sequencer: LongestFirst },
    // Messages of the command line name commands differently where npx started them (infra/terminal/action.ts).
    env: { npm_command: '' },
    setupFiles: ['test/helpers/compare-bytes.ts'],
    pool: 'forks',
    // A worker process runs several files and keeps the loaded modules. Loading them again for each of 250 files took a quarter of the total time.
    isolate: false,
    // Long time limits, only for tests that would never end: a machine may be ten times slower than the one where a test was written.
    testTimeout: 300_000,
    hookTimeout: 300_000,
    expect: { poll: { timeout: 60_000, interval: 100 } },
  },
});
