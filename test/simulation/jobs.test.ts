import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { RUN_SEED, seeds } from '../helpers/seeds.ts';
import { FAULTS } from './jobs/faults.ts';
import type { Played } from './jobs/main.ts';

const MAIN = fileURLToPath(new URL('jobs/main.ts', import.meta.url));
const TIMEOUT_MS = 900_000;

async function play(firstSeed: number, count: number, ...fault: string[]): Promise<Played> {
  const { stdout } = await promisify(execFile)(process.execPath, ['--import', 'tsx', MAIN, String(firstSeed), String(count), ...fault]);
  return JSON.parse(stdout);
}

test('tables equal their model, publications are whole, and no container leaks', { timeout: TIMEOUT_MS }, async () => {
  const { finding, counts } = await play(RUN_SEED, seeds(200));
  expect(finding).toBeUndefined();
  const common = ['done', 'cancelled', 'continued', 'failed ProgramFailed', 'failed AlreadyRetried', 'undo done'];
  const steps = ['beginMerge', 'finishLoad', 'publishTrial', 'resumeBatch'];
  expect(Object.keys(counts)).toEqual(expect.arrayContaining([...common, ...steps]));
});

test.each(Object.entries(FAULTS))('it finds that %s', { timeout: TIMEOUT_MS }, async (name, { finding }) => {
  expect((await play(1, 200, name)).finding?.split('\n')[0]).toMatch(finding);
});
