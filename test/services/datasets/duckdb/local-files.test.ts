import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { LocalFiles, type UsedFiles } from '../../../../services/datasets/duckdb/local-files.ts';

let directory: string;
let fetched: string[];
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'feitian-test-local-'));
  fetched = [];
});
afterEach(() => rm(directory, { recursive: true, force: true }));

/** Ten bytes. */
async function need(used: UsedFiles, key: string, isShared = true): Promise<string> {
  const file = used.use(key, isShared);
  await file.complete(['all'], async () => {
    fetched.push(key);
    await writeFile(file.path, key.padEnd(10));
    return 10;
  });
  return (await readFile(file.path, 'utf8')).trimEnd();
}

async function needOnce(files: LocalFiles, ...keys: string[]): Promise<void> {
  const used = files.begin();
  for (const key of keys) expect(await need(used, key)).toBe(key);
  await used.end();
}

test('what is not used for the longest time leaves first', async () => {
  const files = new LocalFiles(directory, 20);
  await needOnce(files, 'a', 'b');
  await needOnce(files, 'a');
  await needOnce(files, 'c');
  expect(await readdir(directory)).toHaveLength(2);
  await needOnce(files, 'a', 'c', 'b');
  expect(fetched).toEqual(['a', 'b', 'c', 'b']);
});

test('nothing leaves that a query uses', async () => {
  const files = new LocalFiles(directory, 20);
  const used = files.begin();
  for (const key of ['a', 'b', 'c']) await need(used, key);
  await needOnce(files, 'd');
  for (const key of ['a', 'b', 'c']) expect(await need(used, key)).toBe(key);
  expect(fetched).toEqual(['a', 'b', 'c', 'd']);
  await used.end();
  expect(await readdir(directory)).toHaveLength(2);
});

test('what only one query may use leaves with it', async () => {
  const files = new LocalFiles(directory, 100);
  const [one, other] = [files.begin(), files.begin()];
  await Promise.all([need(one, 'a', false), need(other, 'a', false)]);
  expect(fetched).toEqual(['a', 'a']);
  await one.end();
  expect(await readdir(directory)).toHaveLength(1);
  await other.end();
  expect(await readdir(directory)).toEqual([]);
});

test('queries that need the same part at the same time fetch it once', async () => {
  const files = new LocalFiles(directory, 100);
  await Promise.all([needOnce(files, 'a'), needOnce(files, 'a'), needOnce(files, 'a')]);
  expect(fetched).toEqual(['a']);
});

test('a query goes on by itself when the one that fetched for it fails', async () => {
  const files = new LocalFiles(directory, 100);
  const [failing, waiting] = [files.begin(), files.begin()];
  const parts: unknown[][] = [];
  const cancelled = failing.use('a', true).complete([1, 2], async () => {
    throw new Error('cancelled');
  });
  const completed = waiting.use('a', true).complete([2, 3], async (missing) => {
    parts.push(missing);
    return 10;
  });
  await expect(cancelled).rejects.toThrow('cancelled');
  await completed;
  expect(parts).toEqual([[3], [2]]);
});
