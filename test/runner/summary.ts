/** Decides whether a run is green, and words its summary. The last line is `N passed, N failed`, with `, N skipped` if there are any. */
import { basename } from 'node:path';
import { OPTIONAL_IN_CI } from './optional-in-ci.ts';
import { OUTPUT_LOG } from './paths.ts';
import type { Command } from './select.ts';
import { SUITES, suiteOf } from './suites.ts';

export interface FileResult {
  file: string;
  seconds: number;
  /** Its share of the computer's CPU time. */
  cpuSeconds: number;
  passed: number;
  failed: number;
  skipped: number;
  /** The requirements that the file found missing, such as a program. */
  missing: string[];
}

export interface Run {
  command: Command;
  /** The test files of all suites, to name what did not run. Empty if the user has chosen files. */
  all: string[];
  seed: string;
  first: FileResult[];
  /** The second try of each file that failed. */
  retried: FileResult[];
  isCi: boolean;
  /** Tests were selected by name or line, so Vitest skipped the others. */
  isFiltered: boolean;
  seconds: number;
}

const SLOWEST_LISTED = 5;

export function summarize({ command, all, seed, first, retried, isCi, isFiltered, seconds }: Run): { lines: string[]; isGreen: boolean } {
  const results = first.map((result) => retried.find(({ file }) => file === result.file) ?? result);
  const failed = results.filter((result) => result.failed > 0);
  const gaps = gapsOf(results, isFiltered);
  const forbidden = isCi ? gaps.filter(({ requirement }) => !(requirement in OPTIONAL_IN_CI)) : [];
  const repeat = ({ file }: FileResult): string =>
    `FEITIAN_SEED=${seed} ${command === 'quick' ? 'npm test' : 'npm run test:all'}${file.startsWith('test/') ? ` -- ${file}` : ''}`;
  const slowest = results.length > SLOWEST_LISTED ? results.toSorted((a, b) => b.seconds - a.seconds).slice(0, SLOWEST_LISTED) : [];
  const total = (count: 'passed' | 'failed' | 'skipped'): number => results.reduce((sum, result) => sum + result[count], 0);
  const lines = [
    ...section(
      'Slowest files:',
      slowest.map(
        ({ file, seconds, cpuSeconds }) => `${seconds.toFixed(0).padStart(4)} s ${cpuSeconds.toFixed(0).padStart(4)} s CPU  ${file}`,
      ),
    ),
    ...section(
      'Not tested, for lack of:',
      gaps.map((gap) => describeGap(gap, forbidden.includes(gap))),
    ),
    ...section('Failed, then passed when retried:', retried.filter((result) => result.failed === 0).map(repeat)),
    ...section('Failed. To repeat:', failed.map(repeat)),
    ...(failed.length > 0 ? [`The output of the test processes is in ${basename(OUTPUT_LOG)}.`] : []),
    ...section('Not run; `npm run test:suite -- NAME` runs a suite:', notRun(command, all, results)),
    '',
    `${Math.floor(seconds / 60)} min ${Math.floor(seconds % 60)} s, FEITIAN_SEED=${seed}.`,
    `${total('passed')} passed, ${total('failed') + forbidden.length} failed${total('skipped') > 0 ? `, ${total('skipped')} skipped` : ''}`,
  ];
  return { lines, isGreen: failed.length + forbidden.length === 0 };
}

/** One line with the suites that have files left. CI runs the core after `npm test`, so that counts as run. */
function notRun(command: Command, all: readonly string[], results: readonly FileResult[]): string[] {
  const ran = new Set(results.map(({ file }) => file));
  const names = SUITES.filter((suite) => command !== 'core' || suite !== 'quick').flatMap((suite) => {
    const files = all.filter((file) => suiteOf(file) === suite);
    const left = files.filter((file) => !ran.has(file)).length;
    if (left === 0) return [];
    return left === files.length ? suite : `${suite} (${left} of ${files.length} files)`;
  });
  return names.length === 0 ? [] : [names.join(', ')];
}

interface Gap {
  requirement: string;
  files: FileResult[];
}

/** Groups the files by the requirement that they lack. Tests in a failed suite are skipped too, which is no gap. */
function gapsOf(results: readonly FileResult[], isFiltered: boolean): Gap[] {
  const reasonsOf = ({ missing, skipped, failed }: FileResult): string[] =>
    missing.length === 0 && skipped > 0 && failed === 0 && !isFiltered ? ['a stated reason (use `lacks`)'] : missing;
  return [...new Set(results.flatMap(reasonsOf))]
    .sort()
    .map((requirement) => ({ requirement, files: results.filter((result) => reasonsOf(result).includes(requirement)) }));
}

function describeGap({ requirement, files }: Gap, isForbidden: boolean): string {
  const where = files.length <= 2 ? files.map(({ file }) => file).join(', ') : `${files[0]!.file} and ${files.length - 1} more files`;
  return `${requirement}: ${where}${isForbidden ? '. This is a failure in CI: install it in .ci/install' : ''}`;
}

const section = (title: string, lines: string[]): string[] => (lines.length === 0 ? [] : [title, ...lines.map((line) => `  ${line}`)]);
