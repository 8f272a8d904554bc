/** Runs tests and prints a summary: `npm test` and the scripts `test:…`. Vitest's filters and options apply. */
import { randomInt } from 'node:crypto';
import { rmSync } from 'node:fs';
import { parseCLI } from 'vitest/node';
import { endAllOnInterrupt } from './interrupt.ts';
import { OUTPUT_LOG } from './paths.ts';
import { clearResults, passedOf, recordResult } from './results.ts';
import { runFiles } from './run-files.ts';
import { type Command, type Selection, select, USAGE, UsageError } from './select.ts';
import { SUITES, suiteOf, testFiles } from './suites.ts';
import { type FileResult, summarize } from './summary.ts';

const [command, ...args] = process.argv.slice(2) as [Command, ...string[]];
const { filter: words, options } = parseCLI(['vitest', 'run', ...args.filter((each) => !['--list', '--continue'].includes(each))]);
if ('help' in options) succeed([`\n${USAGE}`]); // Vitest has printed its options
const isCi = Boolean(process.env.CI);

const seed = process.env.FEITIAN_SEED ?? String(randomInt(1, 2 ** 30));
if (!/^\d{1,9}$|^10\d{8}$/.test(seed)) fail(`FEITIAN_SEED must be a whole number below 1100000000, not "${seed}".`);
const isListing = args.includes('--list');
if (isListing && command === 'suite' && words.length === 0) succeed(SUITES);
const { files, filters } = selection();
const suites = SUITES.filter((suite) => files.some((file) => suiteOf(file) === suite));
if (isListing) succeed(suites);
if (files.length === 0 && command === 'changed') succeed([`Nothing has changed since ${words[0]}.`]);

// The workers inherit these (test/helpers/seeds.ts).
process.env.FEITIAN_SEED = seed;
process.env.FEITIAN_TEST_ROUNDS = command === 'quick' ? 'few' : 'all';

const isFiltered = options.testNamePattern !== undefined || filters.some((each) => /:\d+$/.test(each));
const isPartial = isFiltered || command === 'quick';
const record = (result: FileResult): void => recordResult({ ...result, endedAt: new Date().toISOString(), seed, isPartial });
const isContinuing = args.includes('--continue');
if (command === 'all' && words.length === 0 && !isPartial && !isContinuing) clearResults();
const earlier = isContinuing ? passedOf(files) : [];
const left = files.filter((file) => !earlier.some((each) => each.file === file));

console.log(`${files.length} test ${files.length === 1 ? 'file' : 'files'} of ${suites.join(', ')}; FEITIAN_SEED=${seed}`);
if (earlier.length > 0) console.log(`${earlier.length} of them have passed since ${earlier.map(({ endedAt }) => endedAt).sort()[0]}`);
endAllOnInterrupt();
rmSync(OUTPUT_LOG, { force: true });
const startedMs = performance.now();
const first = [...earlier, ...(await runFiles(left, filters, options, record))];

// A dozen processes on two shared cores can miss a deadline. So CI runs each failed file once more, alone and with the same seed.
const retried = [];
for (const { file } of isCi ? first.filter(({ failed }) => failed > 0) : []) {
  console.log(`retrying ${file}`);
  retried.push(...(await runFiles([file], filters, options, record)));
}

const all = filters.length === 0 ? testFiles() : [];
const { lines, isGreen } = summarize({
  command,
  all,
  seed,
  first,
  retried,
  isCi,
  isFiltered,
  seconds: (performance.now() - startedMs) / 1_000,
});
console.log(lines.join('\n'));
process.exit(isGreen ? 0 : 1);

function selection(): Selection {
  try {
    return select(command, words);
  } catch (error) {
    if (error instanceof UsageError) fail(error.message);
    throw error;
  }
}

function succeed(lines: readonly string[]): never {
  for (const line of lines) console.log(line);
  process.exit(0);
}

function fail(message: string): never {
  console.error(message);
  process.exit(2);
}
