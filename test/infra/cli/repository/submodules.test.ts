/** Real clones and archives of a repository with submodules. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, relative, resolve } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { submoduleProblems } from '../../../../infra/cli/repository/submodules.ts';
import { commitAll, git } from '../../../helpers/git.ts';

const SHARED = 'jobs/größe "1" #2';
let scratch: string;
let inner: string;
let shared: string;
let shop: string;

function directoryWith(...files: string[]): string {
  const directory = mkdtempSync(join(scratch, 'files-'));
  for (const file of files) {
    mkdirSync(dirname(join(directory, file)), { recursive: true });
    writeFileSync(join(directory, file), '');
  }
  return directory;
}

function unpack(repository: string, into = directoryWith(), tree = 'HEAD'): string {
  mkdirSync(into, { recursive: true });
  execFileSync('tar', ['-xC', into], { input: execFileSync('git', ['archive', tree], { cwd: repository }) });
  return into;
}

function refusedIn(directory: string, pattern = 'jobs/**/*.yaml'): string[] {
  const problems = submoduleProblems(join(directory, 'feitian.yaml'), [pattern]);
  return problems.map(({ file }) => relative(directory, resolve(file!)));
}

beforeAll(() => {
  scratch = mkdtempSync(join(tmpdir(), 'feitian-test-'));
  inner = commitAll(directoryWith('inner.yaml'));
  shared = commitAll(directoryWith('shared.yaml'));
  git(shared, 'submodule', 'add', inner, 'inner');
  commitAll(shared);
  shop = commitAll(directoryWith('data/feitian.yaml', 'data/jobs/own.yaml', 'web/feitian.yaml'));
  git(shop, 'submodule', 'add', shared, `data/${SHARED}`);
  commitAll(shop);
});
afterAll(() => rmSync(scratch, { recursive: true, force: true }));

it('refuses an archive until it has the files of all submodules', () => {
  const data = join(unpack(shop), 'data');
  expect(refusedIn(data)).toEqual([SHARED]);
  // The submodule may have the files of a project.
  expect(refusedIn(data, 'jobs/*.yaml')).toEqual([SHARED]);
  unpack(shared, join(data, SHARED));
  expect(refusedIn(data)).toEqual([`${SHARED}/inner`]);
  unpack(inner, join(data, SHARED, 'inner'));
  expect(refusedIn(data)).toEqual([]);
});

it('accepts a repository beside the missing submodule', () => {
  expect(refusedIn(join(unpack(shop), 'web'))).toEqual([]);
});

it('refuses a copy that has dropped the empty directory', () => {
  const data = join(unpack(shop), 'data');
  rmSync(join(data, SHARED), { recursive: true });
  expect(refusedIn(data)).toEqual([SHARED]);
});

it('refuses the archive of a subdirectory, but no empty directory that cannot have jobs', () => {
  const data = unpack(shop, directoryWith(), 'HEAD:data');
  mkdirSync(join(data, 'out'));
  expect(refusedIn(data)).toEqual([SHARED]);
});

it('refuses an archive within another clone, also when it is committed there', () => {
  const around = commitAll(directoryWith('README'));
  const data = join(unpack(shop, join(around, 'shop')), 'data');
  expect(refusedIn(data)).toEqual([SHARED]);
  commitAll(around);
  expect(refusedIn(data)).toEqual([SHARED]);
});

it('accepts a clone with an empty directory and an outdated entry', () => {
  const clone = directoryWith('feitian.yaml', 'jobs/own.yaml');
  writeFileSync(join(clone, '.gitmodules'), '[submodule "gone"]\n\tpath = jobs/gone\n');
  mkdirSync(join(commitAll(clone), 'jobs/empty'));
  expect(refusedIn(clone)).toEqual([]);
});
