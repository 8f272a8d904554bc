/** Turns a command and its arguments into test files. */
import { isAbsolute, normalize, relative } from 'node:path';
import { changedSince, concernedFiles, concernedSuites } from './changed.ts';
import { ROOT } from './paths.ts';
import { CORE_FILES, isClusterTest, isSuite, SUITES, type Suite, suiteOf, testFiles } from './suites.ts';

export type Command = 'quick' | 'core' | 'suite' | 'changed' | 'clusters' | 'all';

export class UsageError extends Error {}

export const USAGE: string = `usage: npm test -- [PATH…]                     the quick files, or the files whose paths contain a PATH
       npm run test:suite -- NAME…             suites
       npm run test:changed -- BASE            the suites that the changes since a commit concern
       npm run test:all -- [PATH…]             all suites
  --list only names the suites. --continue leaves out the files that have passed since the last whole test:all began.
  Vitest's options apply too.
  suites: ${SUITES.join(', ')}`;

export interface Selection {
  files: string[];
  /** The paths for Vitest, which may end in a line number. */
  filters: string[];
}

export function select(command: Command, words: string[]): Selection {
  if (command === 'suite') return ofSuites(namedSuites(words));
  if (command === 'changed') return ofChange(changedFiles(words));
  if (command === 'quick' && words.length === 0) return ofSuites(['quick']);
  const all = command === 'core' ? CORE_FILES : testFiles().filter((file) => command !== 'clusters' || isClusterTest(file));
  const parts = words.map((word) => (isAbsolute(word) ? relative(ROOT, word) : normalize(word)).replace(/:\d+$/, ''));
  const unmatched = parts.filter((part) => !all.some((file) => file.includes(part)));
  if (unmatched.length > 0) throw new UsageError(`No test file matches ${unmatched.join(' ')}.`);
  return { files: all.filter((file) => parts.length === 0 || parts.some((part) => file.includes(part))), filters: words };
}

const ofSuites = (suites: readonly (Suite | undefined)[]): Selection => ({
  files: testFiles().filter((file) => suites.includes(suiteOf(file))),
  filters: [],
});

function namedSuites(names: string[]): Suite[] {
  if (names.length > 0 && names.every(isSuite)) return names;
  const unknown = names.find((name) => !isSuite(name));
  throw new UsageError(`${unknown === undefined ? 'Name a suite.' : `There is no suite "${unknown}".`}\n${USAGE}`);
}

function ofChange(changed: readonly string[]): Selection {
  return { files: [...new Set([...ofSuites(concernedSuites(changed)).files, ...concernedFiles(changed)])], filters: [] };
}

function changedFiles([base, ...more]: string[]): string[] {
  if (base === undefined || more.length > 0) throw new UsageError(`Name one commit, such as origin/main.\n${USAGE}`);
  try {
    return changedSince(base);
  } catch (error) {
    throw new UsageError(
      `git can't list the changes since "${base}": ${((error as { stderr?: string }).stderr ?? String(error)).split('\n')[0]}`,
    );
  }
}
