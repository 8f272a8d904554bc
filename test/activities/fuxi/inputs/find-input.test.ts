import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { MockActivityEnvironment } from '@temporalio/testing';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { findInput, type PlannedFile, versionsOf } from '../../../../activities/fuxi/inputs/find-input.ts';
import type { FuxiServices } from '../../../../activities/fuxi/services.ts';
import { SharedFiles } from '../../../../services/datasets/files/shared-files.ts';

const OBJECTS = ['logs_$folder$', 'logs/', 'logs/_SUCCESS', 'logs/day=1/part-0'];
const ossFiles = {
  list: async ({ prefix }: { prefix: string }) => ({
    objects: OBJECTS.filter((key) => key.startsWith(prefix)).map((key) => ({ key, size: key.endsWith('0') ? 3 : 0, version: '1' })),
  }),
};

let directory: string;
let services: FuxiServices;
beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'feitian-test-input-'));
  await mkdir(join(directory, '_temporary/0'), { recursive: true });
  for (const name of ['part-0', 'part-1', '.part-0.crc', '_SUCCESS', '_temporary/0/part-2']) await writeFile(join(directory, name), name);
  services = { sharedFiles: new SharedFiles([directory]), ossFiles } as unknown as FuxiServices;
});
afterAll(() => rm(directory, { recursive: true }));

const find = (filePattern: string, withHidden?: boolean): Promise<PlannedFile[]> =>
  new MockActivityEnvironment().run(() => findInput(services, 'count', [{ filePattern }], { withHidden }));
const namesOf = (files: PlannedFile[]): string[] => files.map(({ path }) => path.slice(path.lastIndexOf('/') + 1)).sort();

test('a directory or a pattern gives no hidden files, and the plan says which were left out', async () => {
  for (const pattern of ['', '/**']) {
    const files = await find(`file://${directory}${pattern}`);
    expect(namesOf(files)).toEqual(['part-0', 'part-1']);
    expect(versionsOf(files).leftOut).toEqual([
      expect.stringMatching(/also matches hidden files, which are not read: 3, such as .*\/[._]/),
    ]);
  }
  expect(versionsOf(await find(`file://${directory}/part-*`)).leftOut).toBeUndefined();
  expect(namesOf(await find('oss://data/logs'))).toEqual(['part-0']);
});

test('a hidden file can be named, and a copy has all of them', async () => {
  expect(namesOf(await find(`file://${directory}/_SUCCESS`))).toEqual(['_SUCCESS']);
  expect(namesOf(await find(`file://${directory}/.*`))).toEqual(['.part-0.crc']);
  expect(namesOf(await find(`file://${directory}`, true))).toEqual(['.part-0.crc', '_SUCCESS', 'part-0', 'part-1', 'part-2']);
});

test('a job whose input is hidden altogether is told so', async () => {
  await expect(find(`file://${directory}/*S`)).rejects.toMatchObject({
    type: 'InputNotFound',
    message: expect.stringMatching(
      /^task count: .* matches only hidden files, such as .*_SUCCESS; they are read only if the pattern names them/,
    ),
  });
});
