import { createWriteStream, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { availableParallelism, tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { type CliOptions, MinimalReporter, type Reporter, type SerializedError, startVitest, type TestModule } from 'vitest/node';
import { CpuShares } from './cpu-shares.ts';
import { OUTPUT_LOG, ROOT } from './paths.ts';
import { isClusterTest, runsAlone } from './suites.ts';
import type { FileResult } from './summary.ts';

/** Tests wait for disks and timers a third of their time, so there is one more worker than there are cores. */
const WORKERS = availableParallelism() + 1;
/** More than two clusters on two cores starve each other. */
const CLUSTER_WORKERS = Math.max(2, Math.ceil(availableParallelism() / 2));
const PROGRESS_LINES = 5;
const NO_TESTS = { seconds: 0, cpuSeconds: 0, passed: 0, skipped: 0, missing: [] };

/**
 * Runs test files with Vitest, which prints the failures. Cluster tests run after the others, unless there is only one. Linux gives each session an
 * equal share of the CPU, and each process of a cluster has a session of its own, so beside clusters the other tests take five times as long.
 * `record` gets each file's result as soon as it is known.
 */
export async function runFiles(
  files: readonly string[],
  filters: string[],
  options: CliOptions,
  record: (result: FileResult) => void,
): Promise<FileResult[]> {
  const directory = mkdtempSync(join(tmpdir(), 'feitian-tests-'));
  const missingFile = join(directory, 'missing');
  writeFileSync(missingFile, '');
  process.env.FEITIAN_TEST_MISSING = missingFile; // see test/helpers/requirements.ts
  const cpu = new CpuShares();
  const results = new Map<string, FileResult>();
  const add = (result: FileResult): void => {
    results.set(result.file, result);
    record(result);
  };
  const fail = (file: string): void => void (results.get(file)?.failed || add({ ...NO_TESTS, ...results.get(file), file, failed: 1 }));
  const recorder: Reporter = {
    onTestModuleQueued: ({ moduleId }) => cpu.start(moduleId),
    onTestModuleEnd: (module) =>
      add({ ...resultOf(module), cpuSeconds: cpu.end(module.moduleId), missing: missingOf(module, missingFile) }),
  };
  const { reporter: chosen, ...otherOptions } = options as CliOptions & { reporter?: string[] };
  const run = async (include: string[], maxWorkers: number, label: string): Promise<void> => {
    if (include.length === 0) return;
    const reporters = [chosen ?? new FailuresReporter(include.length, label), recorder].flat();
    const config = join(ROOT, 'test/runner/vitest.config.ts');
    const given = { config, maxWorkers, passWithNoTests: true, ...otherOptions, reporters, include, watch: false };
    const { state } = await startVitest('test', filters, given);
    // A file that did not run to its end, or caused an error outside of its tests, counts as one failure.
    for (const file of include) if (!results.has(file)) fail(file);
    for (const { VITEST_TEST_PATH: path } of state.getUnhandledErrors() as SerializedError[])
      if (typeof path === 'string') fail(relative(ROOT, path));
      else if (include.every((file) => results.get(file)!.failed === 0)) fail('(an error outside of any test file)');
  };
  const clusters = files.filter((file) => isClusterTest(file) && !runsAlone(file));
  const others = files.filter((file) => !isClusterTest(file));
  try {
    const ofOthers = run(others, WORKERS, 'files');
    if (clusters.length > 1) await ofOthers;
    await Promise.all([ofOthers, run(clusters, CLUSTER_WORKERS, 'cluster test files')]);
    await run(files.filter(runsAlone), 1, 'files that run alone');
    return [...results.values()].sort((a, b) => a.file.localeCompare(b.file));
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

function resultOf(module: TestModule): Omit<FileResult, 'cpuSeconds' | 'missing'> {
  const count = (state: 'passed' | 'failed' | 'skipped'): number => [...module.children.allTests(state)].length;
  const hasEnded = module.state() === 'passed' || module.state() === 'skipped';
  const { duration, collectDuration } = module.diagnostic();
  return {
    file: relative(ROOT, module.moduleId),
    seconds: (duration + collectDuration) / 1_000,
    passed: count('passed'),
    failed: count('failed') || (hasEnded ? 0 : 1),
    skipped: count('skipped'),
  };
}

function missingOf({ moduleId }: TestModule, missingFile: string): string[] {
  const lines = readFileSync(missingFile, 'utf8').split('\n').slice(0, -1);
  const reported = lines.map((line): [string, string] => JSON.parse(line));
  return [...new Set(reported.filter(([path]) => path === moduleId).map(([, requirement]) => requirement))];
}

/** Prints a few lines of progress. Prints a file's failures and console output when the file ends, so that a killed run has shown them. */
class FailuresReporter extends MinimalReporter {
  readonly #total: number;
  readonly #label: string;
  readonly #reported = new Set<string>();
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
    if (module.state() === 'failed') this.reportSummary(this.ctx.state.getFiles([module.moduleId]), []);
    const step = Math.ceil(this.#total / PROGRESS_LINES);
    if (++this.#done % step === 0 && this.#done < this.#total) console.log(`  ${this.#done} of ${this.#total} ${this.#label}`);
  }

  /** The base class would write a failed test's console output to the streams that `onInit` has redirected. */
  override onUserConsoleLog(...args: Parameters<MinimalReporter['onUserConsoleLog']>): void {
    if (this.shouldLog(...args)) console.log(args[0].content.trimEnd());
  }

  override reportSummary(...[files, errors]: Parameters<MinimalReporter['reportSummary']>): void {
    const unreported = files.filter(({ filepath }) => !this.#reported.has(filepath));
    for (const { filepath } of unreported) this.#reported.add(filepath);
    super.reportSummary(unreported, errors);
  }

  override reportTestSummary(): void {}
}
