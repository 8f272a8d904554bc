import { readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';

/**
 * In CI, files with failed tests are run up to two more times, because a dozen processes on two shared cores can be too slow for a moment. Each
 * try starts again with new servers, since leftovers of a failed test could make the next one fail. The output has all tries.
 */
const TRIES = process.env.CI ? 3 : 1;
/** How many of the slowest files are listed. */
const SLOWEST = 10;

/**
 * Runs Vitest and returns its exit code. At the end it prints the slowest files. The last line of output is `N passed, N failed`, and `, N skipped` if there are any. A file that can't
 * be run counts as one failure, and so do errors outside of tests.
 *
 * @param {(args: string[]) => Promise<number>} vitest
 * @param {string[]} args for the first try
 */
export async function runTests(vitest, args) {
  const report = join(tmpdir(), `feitian-tests-${process.pid}.json`);
  const options = ['--reporter=default', '--reporter=./infra/test-report.ts', `--outputFile=${report}`];
  const files = new Map();
  let code = 0;
  let next = args;
  for (let left = TRIES; left > 0; left--) {
    code = await vitest([...options, ...next]);
    const ran = read(report);
    for (const file of ran) files.set(file.name, file);
    next = ran.filter(({ status }) => status === 'failed').map(({ name }) => name);
    if (next.length === 0) break;
  }
  if (files.size > SLOWEST) console.log(`the slowest files:\n${slowest([...files.values()]).join('\n')}`);
  if (files.size > 0) console.log(tally([...files.values()], code));
  return code;
}

function read(report) {
  try {
    return JSON.parse(readFileSync(report, 'utf8')).testResults;
  } catch {
    return []; // Vitest was stopped or did not start; its output has the reason
  } finally {
    rmSync(report, { force: true });
  }
}

function slowest(files) {
  const took = files.map(({ name, startTime, endTime }) => ({ file: relative('.', name), seconds: (endTime - startTime) / 1_000 }));
  const first = took.sort((a, b) => b.seconds - a.seconds).slice(0, SLOWEST);
  return first.map(({ file, seconds }) => `${seconds.toFixed(0).padStart(6)} s  ${file}`);
}

function tally(files, code) {
  const tests = files.flatMap(({ status, assertionResults }) => {
    const said = status !== 'failed' || assertionResults.some((test) => test.status === 'failed');
    return said ? assertionResults : [...assertionResults, { status }];
  });
  const count = (status) => tests.filter((test) => test.status === status).length;
  const failed = count('failed') || (code === 0 ? 0 : 1);
  const skipped = count('skipped');
  return `${count('passed')} passed, ${failed} failed${skipped > 0 ? `, ${skipped} skipped` : ''}`;
}
