import { readdir, readFile } from 'node:fs/promises';
import { historyFromJSON } from '@temporalio/common/proto-utils';
import { expect, test } from 'vitest';
import { compileLastRelease } from '../../infra/last-release/build.ts';
import { isOlderRun } from '../../infra/last-release/older-runs.ts';
import { hasLastRelease } from '../helpers/release.ts';

async function jobsIn(folder: string) {
  const directory = new URL(`../${folder}/`, import.meta.url);
  const names = (await readdir(directory, { recursive: true })).filter((name) => name.includes('fuxi-job-'));
  return Promise.all(names.map(async (name) => historyFromJSON(JSON.parse(await readFile(new URL(name, directory), 'utf8'))).events!));
}

test.skipIf(!hasLastRelease())('the compiled workflows are those of the release', async () => {
  const stored = await readFile(new URL('../../infra/last-release/workflows.js', import.meta.url), 'utf8');
  expect(stored === (await compileLastRelease()), 'run: npx tsx infra/last-release/build.ts').toBe(true);
});

test('only the jobs that a worker before the last release has begun are refused', async () => {
  const older = await jobsIn('fixtures/older-runs');
  expect(older.map(isOlderRun)).toEqual([true, true]);
  expect(older.map((events) => isOlderRun(events.slice(0, 2)))).toEqual([false, false]);
  expect(new Set((await jobsIn('histories')).map(isOlderRun))).toEqual(new Set([false]));
});
