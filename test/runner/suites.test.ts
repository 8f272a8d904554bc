import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { filesBelow, importsOf, readSource } from '../helpers/source-files.ts';
import { concernedSuites } from './changed.ts';
import { ROOT, SOURCE_FOLDERS } from './paths.ts';
import { CORE_FILES, JOB_PATH, SLOW_FILES, SUITES, suiteOf, suitesOfSource, testFiles } from './suites.ts';

const files = testFiles();

test('each test file is in a suite', () => {
  const outside = SOURCE_FOLDERS.flatMap((folder) => filesBelow(ROOT, folder)).filter((file) =>
    /(?<!\/job-templates\/.*)\.test\.ts$/.test(file),
  );
  expect([...outside, ...files.filter((file) => !suiteOf(file))], 'see "Suites" in CONTRIBUTING.md').toEqual([]);
});

test('each `.suite.ts` is imported, without which its tests would never run', () => {
  const parts = filesBelow(ROOT, 'test').filter((file) => file.endsWith('.suite.ts'));
  const imported = [...files, ...parts].flatMap((file) =>
    importsOf(readSource(ROOT, file)).map(({ specifier }) => join(dirname(file), specifier)),
  );
  expect(parts.filter((file) => !imported.includes(file))).toEqual([]);
});

test('each source folder concerns a suite', () => {
  const inFolders = SOURCE_FOLDERS.flatMap((folder) => filesBelow(ROOT, folder)).filter((file) => !/^(infra\/cli|\w+)\/[^/]+$/.test(file));
  expect(
    inFolders.filter((file) => !suitesOfSource(file)?.length),
    'add the folder to the table in suites.ts',
  ).toEqual([]);
});

test('each suite has files, and a row in CONTRIBUTING.md', () => {
  expect(SUITES.filter((suite) => !files.some((file) => suiteOf(file) === suite))).toEqual([]);
  expect(SUITES.filter((suite) => !readSource(ROOT, 'CONTRIBUTING.md').includes(`\n| \`${suite}\` |`))).toEqual([]);
});

test('the slow files and the core exist', () => {
  expect([...Object.keys(SLOW_FILES), ...CORE_FILES, ...JOB_PATH.tests].filter((file) => !files.includes(file))).toEqual([]);
});

test.each([
  ['services/ecs/contract.ts', ['quick', 'guests', 'teams', 'backup', 'operations']],
  ['infra/cli/odps/deleted.ts', ['quick', 'jobs', 'sql', 'connections', 'dbt', 'teams', 'install']],
  ['workflows/fuxi/run-task.ts', ['quick']],
  ['workflows/fuxi/fuxi-apply.ts', expect.arrayContaining(['schedules'])],
  ['infra/errors.ts', SUITES],
  ['package-lock.json', SUITES],
  ['services/ecs/README.md', ['quick']],
  ['docs/services.md', expect.arrayContaining(['jobs'])],
  ['test/cluster/sql/dbt/conftest.py', ['quick', 'sql']],
  ['test/fixtures/released/cluster/archive.ts', ['quick', 'install', 'host-backup']],
  ['test/fixtures/released/cluster/5c4ebee8.tar.br', ['quick', 'install']],
])('a change of %s concerns its suites', (file, suites) => {
  expect(concernedSuites([file])).toEqual(suites);
});

test('the modules that .ci/install imports exist, although CI itself needs none of them', () => {
  const modules = readSource(ROOT, '.ci/install').match(/(?<=import\(')[^']+/g)!;
  expect(modules.filter((path) => !existsSync(join(ROOT, path)))).toEqual([]);
});
