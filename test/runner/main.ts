/** Runs a suite of tests and prints a summary: `npm test`, `npm run test:all` and `npm run test:clusters`. Vitest's filters and options apply. */
import { randomInt } from 'node:crypto';
import { rmSync } from 'node:fs';
import { parseCLI } from 'vitest/node';
import { runFiles } from './run-files.ts';
import { filesOf, OUTPUT_LOG, type Suite } from './suites.ts';
import { summarize } from './summary.ts';

const [suite, ...args] = process.argv.slice(2) as [Suite, ...string[]];
const { filter, options } = parseCLI(['vitest', 'run', ...args]);
if ('help' in options) process.exit(0); // Vitest has printed it
const isCi = Boolean(process.env.CI);

const seed = process.env.FEITIAN_SEED ?? String(randomInt(1, 2 ** 30));
if (!/^\d{1,9}$|^10\d{8}$/.test(seed)) fail(`FEITIAN_SEED must be a whole number below 1100000000, not "${seed}".`);
const files = filesOf(suite, filter);
if (files.length === 0) fail(`No test file matches ${filter.join(' ')}.`);

// The workers inherit these (test/helpers/seeds.ts).
process.env.FEITIAN_SEED = seed;
process.env.FEITIAN_TEST_SUITE = suite;

console.log(`${files.length} test ${files.length === 1 ? 'file' : 'files'}, FEITIAN_SEED=${seed}`);
rmSync(OUTPUT_LOG, { force: true });
const startedMs = performance.now();
const first = await runFiles(files, filter, options);

// A dozen processes on two shared cores can miss a deadline. So CI runs each failed file once more, alone and with the same seed.
const retried = [];
for (const { file } of isCi ? first.filter(({ failed }) => failed > 0) : []) {
  console.log(`retrying ${file}`);
  retried.push(...(await runFiles([file], filter, options)));
}

const isFiltered = options.testNamePattern !== undefined || filter.some((each) => /:\d+$/.test(each));
const { lines, isGreen } = summarize({ suite, seed, first, retried, isCi, isFiltered, seconds: (performance.now() - startedMs) / 1_000 });
console.log(lines.join('\n'));
process.exit(isGreen ? 0 : 1);

function fail(message: string): never {
  console.error(message);
  process.exit(2);
}
