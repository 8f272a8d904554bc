import { relative } from 'node:path';
import { defineConfig } from 'vitest/config';
import { BaseSequencer, type TestSpecification } from 'vitest/node';
import { ROOT } from './paths.ts';
import { SLOW_FILES } from './suites.ts';

/** A long file that starts last would leave the other cores idle. */
class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const secondsOf = ({ moduleId }: TestSpecification): number => SLOW_FILES[relative(ROOT, moduleId)] ?? 0;
    return (await super.sort(files)).toSorted((a, b) => secondsOf(b) - secondsOf(a));
  }
}

/** Without this flag, V8 marks the whole heap after each 64 MiB of buffers, and a worker's heap holds all modules that it has ever loaded. */
const BUFFER_FLAGS = process.version.startsWith('v24.') ? ['--external-memory-accounted-in-global-limit'] : [];

export default defineConfig({
  root: ROOT,
  test: {
    sequence: { sequencer: LongestFirst },
    // Messages of the command line name commands differently where npx started them (infra/terminal/action.ts).
    env: { npm_command: '' },
    setupFiles: ['test/runner/setup.ts'],
    pool: 'forks',
    execArgv: ['--min-semi-space-size=32', '--max-semi-space-size=64', ...BUFFER_FLAGS],
    // A worker process runs several files and keeps the loaded modules. Loading them again for each file takes a quarter of the total time.
    isolate: false,
    // Where Node runs TypeScript itself, Vite's transforms only cost time. So tests can't use `vi.mock`.
    experimental: { viteModuleRunner: !Reflect.get(process.features, 'typescript'), nodeLoader: false },
    // Long time limits, only for tests that would never end: a computer may be ten times slower than the one where a test was written.
    testTimeout: 300_000,
    hookTimeout: 300_000,
    expect: { poll: { timeout: 60_000, interval: 100 } },
  },
});
