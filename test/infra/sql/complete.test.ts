import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { completeNames, partialWordOf } from '../../../infra/cli/odps/complete.ts';
import { completePaths, type PathServices } from '../../../infra/cli/odps/paths.ts';

const TABLES = [
  { name: 'cities', columns: ['city', 'net price'] },
  { name: 'sales', columns: ['amount'] },
  { name: 'eu.orders', columns: ['vat'] },
];

test.each([
  ['select ci', ['cities', 'city']],
  ['SEL', ['SELECT']],
  ['select cities.', ['"net price"', 'city']],
  ['from eu', ['eu']],
  ['from eu.', ['orders']],
  ['select orders.', ['vat']],
  ['select c.am', ['amount']],
  ["select 'from' f", ['false', 'filter', 'from', 'full', 'function', 'functions']],
])('%s: goes on with words, tables and columns', (before, found) => {
  expect(completeNames(partialWordOf(before), TABLES)).toEqual(found);
});

test.each([
  ["from 'pangu://local/sa", { kind: 'path', text: 'pangu://local/sa' }],
  ["select 1;\nfrom 'a b", { kind: 'path', text: 'a b' }],
  [' \\d', { kind: 'command', text: '\\d' }],
])('%s: is known by what stands around it', (before, typed) => {
  expect(partialWordOf(before)).toEqual(typed);
});

test('paths are those of the cluster and of this host', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'feitian-test-paths-'));
  await mkdir(join(directory, 'data'));
  for (const name of ['day.csv', '.hidden']) await writeFile(join(directory, name), '');
  const services: PathServices = {
    cluster: 'local',
    buckets: async () => ['photos'],
    pangu: async () => ({
      async *readdir(path: string) {
        for (const [name, type] of [
          ['sales.csv', 'file'],
          ['sums', 'directory'],
          ['x', 'file'],
        ])
          yield { path: `${path}${name}`, type } as never;
      },
    }),
  };
  expect(await completePaths('pangu://local/s', services)).toEqual(['pangu://local/sales.csv', 'pangu://local/sums/']);
  expect(await completePaths('oss://', services)).toEqual(['oss://photos/']);
  expect(await completePaths('pan', services)).toEqual(['pangu://local/']);
  expect(await completePaths(`${directory}/`, services)).toEqual([`${directory}/data/`, `${directory}/day.csv`]);
  await rm(directory, { recursive: true });
});
