/** Finds the suites that a change concerns. */
import { execFileSync } from 'node:child_process';
import { basename, dirname, join } from 'node:path';
import { filesBelow, readSource } from '../helpers/source-files.ts';
import { ROOT, SOURCE_FOLDERS } from './paths.ts';
import { isClusterTest, JOB_PATH, SUITES, type Suite, suiteOf, suitesOfSource } from './suites.ts';

/** These affect every test. */
const COMMON_FILES = ['package.json', 'package-lock.json', 'test/runner/setup.ts', 'test/runner/vitest.config.ts'];

/** Includes uncommitted and untracked files, and both names of a moved file. Throws if `base` is no commit. */
export function changedSince(base: string): string[] {
  const git = (...args: string[]): string[] => execFileSync('git', args, { cwd: ROOT, encoding: 'utf8', stdio: 'pipe' }).split('\0');
  const tracked = git('diff', '--name-only', '--no-renames', '-z', '--end-of-options', `${base}^{commit}`, '--');
  return [...tracked, ...git('ls-files', '--others', '--exclude-standard', '-z')].filter(Boolean);
}

/** The files that a change concerns besides those of its suites. */
export const concernedFiles = (changed: readonly string[]): readonly string[] =>
  changed.some((file) => JOB_PATH.sources.test(file) && !file.endsWith('.md')) ? JOB_PATH.tests : [];

/** Any change concerns `quick`. A source file outside the table's folders, such as `infra/cli/cluster/role-configs.ts`, concerns all suites. */
export function concernedSuites(changed: readonly string[]): Suite[] {
  if (changed.length === 0) return [];
  const isSource = (file: string): boolean =>
    COMMON_FILES.includes(file) || (SOURCE_FOLDERS.includes(file.split('/')[0]!) && !file.endsWith('.md'));
  const ofSources = changed
    .filter((file) => isSource(file) && !JOB_PATH.sources.test(file))
    .flatMap((file) => suitesOfSource(file) ?? SUITES);
  const ofTests = testsThatUse(changed.filter((file) => /^(test\/|docs\/|README\.md$)/.test(file))).map(suiteOf);
  return SUITES.filter((suite) => suite === 'quick' || ofSources.includes(suite) || ofTests.includes(suite));
}

/**
 * A test uses the files that its strings name: imports and programs by their relative paths, fixtures and the manual's pages by their names.
 * Any file in a suite's folder counts as a test.
 */
function testsThatUse(files: readonly string[]): string[] {
  const sources = filesBelow(ROOT, 'test')
    .filter((path) => path.endsWith('.ts'))
    .map((path) => {
      const strings = [...readSource(ROOT, path).matchAll(/'([\w./-]+\.\w+)'/g)].map(([, string]) => string!);
      const paths = strings.map((each) => join(dirname(path), each));
      return { path, paths: new Set(paths), names: new Set(strings.filter((each) => !each.endsWith('.ts')).map((each) => basename(each))) };
    });
  const reached = new Set(files);
  for (const file of reached)
    for (const { path, paths, names } of sources) if (paths.has(file) || names.has(basename(file))) reached.add(path);
  return [...reached].filter((file) => file.endsWith('.test.ts') || isClusterTest(file));
}
