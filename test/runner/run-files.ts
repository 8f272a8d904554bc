import { createWriteStream, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { availableParallelism, tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { type CliOptions, MinimalReporter, type SerializedError, startVitest, type TestModule } from 'vitest/node';
import { OUTPUT_LOG, ROOT } from './paths.ts';
import { isClusterTest, runsAlone } from './suites.ts';
import type { FileResult } from './summary.ts';

/** Tests wait for disks and timers a third of their time, so there is one more worker than there are cores. */
const WORKERS = availableParallelism() + 1;
/** More than two clusters on two cores starve each other. */
const CLUSTER_WORKERS = Math.max(2, Math.ceil(availableParallelism() / 2));
const PROGRESS_LINES = 5;

/**
 * Runs test files with Vitest, which prints the failures. Cluster tests run after the others, unless there is only one. Linux gives each session an
 * equal share of the CPU, and each process of a cluster has a session of its own, so beside clusters the other tests take five times as long.
 */
export async function runFiles(files: readonly string[], filters: string[], options: CliOptions): Promise<FileResult[]> {
  const directory = mkdtempSync(join(tmpdir(), 'feitian-tests-'));
  const missingFile = join(directory, 'missing');
  writeFileSync(missingFile, '');
  process.env.FEITIAN_TEST_MISSING = missingFile; // see test/helpers/requirements.ts
  const clusters = files.filter((file) => isClusterTest(file) && !runsAlone(file));
  const others = files.filter((file) => !isClusterTest(file));
  const run = async (include: string[], maxWorkers: number, label: string): Promise<Omit<FileResult, 'missing'>[]> => {
    if (include.length === 0) return [];
    const reporter = new FailuresReporter(include.length, label);
    const config = join(ROOT, 'test/runner/vitest.config.ts');
    const given = { config, maxWorkers, reporters: [reporter], passWithNoTests: true, ...options, include, watch: false };
    const { state } = await startVitest('test', filters, given);
    return resultsOf(include, state.getTestModules(), state.getUnhandledErrors() as SerializedError[]);
  };
  try {
    const ofOthers = run(others, WORKERS, 'files');
    if (clusters.length > 1) await ofOthers;
    const results = await Promise.all([ofOthers, run(clusters, CLUSTER_WORKERS, 'cluster test files')]);
    results.push(await run(files.filter(runsAlone), 1, 'files that run alone'));
    const missing = readFileSync(missingFile, 'utf8')
      .split('\n')
      .filter(Boolean)
      .map((line): [string, string] => JSON.parse(line));
    return results.flat().map((result) => ({
      ...result,
      missing: [...new Set(missing.filter(([path]) => relative(ROOT, path) === result.file).map(([, requirement]) => requirement))],
    }));
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

/** A file that did not run to its end, or caused an error outside of its tests, counts as one failure. */
function resultsOf(files: readonly string[], modules: TestModule[], errors: SerializedError[]): Omit<FileResult, 'missing'>[] {
  const results = files.map((file) => {
    const module = modules.find(({ moduleId }) => relative(ROOT, moduleId) === file);
    const count = (state: 'passed' | 'failed' | 'skipped'): number => [...(module?.children.allTests(state) ?? [])].length;
    const hasEnded = module?.state() === 'passed' || module?.state() === 'skipped';
    const hasError = errors.some(({ VITEST_TEST_PATH }) => VITEST_TEST_PATH === module?.moduleId && module !== undefined);
    const { duration = 0, collectDuration = 0 } = module?.diagnostic() ?? {};
    const failed = count('failed') || (hasEnded && !hasError ? 0 : 1);
    return { file, seconds: (duration + collectDuration) / 1_000, passed: count('passed'), failed, skipped: count('skipped') };
  });
  const isUnexplained =
    errors.some(({ VITEST_TEST_PATH }) => VITEST_TEST_PATH === undefined) && results.every(({ failed }) => failed === 0);
  return isUnexplained
    ? [...results, { file: '(an error outside of any test file)', seconds: 0, passed: 0, failed: 1, skipped: 0 }]
    : results;
}

/** Prints failures with their console output, and a few lines of progress. */
class FailuresReporter extends MinimalReporter {
  readonly #total: number;
  readonly #label: string;
  #done = 0;

  constructor(total: number, label: string) {
    super();
    this.#total = total;
    this.#label = label;
  }

  override onInit(vitest: Parameters<MinimalReporter['onInit']>[0]): void {
    vitest.logger.printBanner = () => {};
    super.onInit(vitest);
    // Workers and the servers that they start write to these streams directly, past the capture of `console`.
    const output = createWriteStream(OUTPUT_LOG, { flags: 'a' });
    Object.assign(vitest.logger, { outputStream: output, errorStream: output });
  }

  override onTestModuleEnd(module: TestModule): void {
    super.onTestModuleEnd(module);
    const step = Math.ceil(this.#total / PROGRESS_LINES);
    if (++this.#done % step === 0 && this.#done < this.#total) console.log(`  ${this.#done} of ${this.#total} ${this.#label}`);
  }

  /** The base class would write a failed test's console output to the streams that `onInit` has redirected. */
  override onUserConsoleLog(...args: Parameters<MinimalReporter['onUserConsoleLog']>): void {
    if (this.shouldLog(...args)) console.log(args[0].content.trimEnd());
  }

  override reportTestSummary(): void {}
}
