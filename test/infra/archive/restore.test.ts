import { readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { restoreToPointInTime } from '../../../infra/backup/archive/restore.ts';
import { removeLinkedPostgresData } from '../../../infra/postgres/embedded/data-directory.ts';
import { nextSegment, SEGMENT_BYTES } from '../../../services/archive/log-names.ts';
import { readSeries } from '../../../services/archive/stored-series.ts';
import { ArchivedDatabase } from './archived-database.ts';

let database: ArchivedDatabase;
let [first, second, third] = [0, 0, 0];

beforeAll(async () => {
  database = await ArchivedDatabase.start();
  first = await database.write('first');
  await database.archivedTo(first);
  second = await database.write('second');
  third = await database.write('third');
  await database.archivedTo(third);
  await database.stopAll();
});
afterAll(() => database.remove());

/** Restores and reads what is there. */
async function notesAt(targetTime: number | 'latest'): Promise<string[]> {
  const { clusterDir, store } = database;
  const { lastTransactionMs } = await restoreToPointInTime({ clusterDir, store, targetTime });
  if (targetTime !== 'latest') expect(lastTransactionMs).toBeLessThanOrEqual(targetTime);
  await database.startServer({});
  const notes = await database.notes();
  await database.stopAll();
  return notes;
}

test('a point in time between two commits brings back the first', async () => {
  expect(await notesAt(second)).toEqual(['first', 'second']);
  expect(await notesAt(first)).toEqual(['first']);
});

test('a point in time after the last commit brings back all, also where the database is lost', async () => {
  await removeLinkedPostgresData(join(database.clusterDir, 'postgres'));
  await rm(join(database.clusterDir, 'postgres'), { recursive: true });
  expect(await notesAt(third)).toEqual(['first', 'second', 'third']);
});

test('the database that was there is kept', async () => {
  const { clusterDir, store } = database;
  const { before } = await restoreToPointInTime({ clusterDir, store, targetTime: 'latest' });
  expect(await readdir(before!)).toContain('PG_VERSION');
});

test('a point in time that the archive does not have is refused before anything changes', async () => {
  const { clusterDir, store } = database;
  const names = await readdir(clusterDir);
  for (const targetTime of [first - 3_600_000, third + 3_600_000])
    await expect(restoreToPointInTime({ clusterDir, store, targetTime })).rejects.toThrow(
      /^NoMoment: .* cannot be restored\. The archive has 20/,
    );
  const [series] = await readSeries(store);
  const { lastSegment } = series!.bases[0]!;
  await store.remove(series!.log.get(nextSegment(lastSegment, SEGMENT_BYTES))!.name);
  await expect(restoreToPointInTime({ clusterDir, store, targetTime: third })).rejects.toThrow(/^NoMoment: .* is missing/);
  expect(await readdir(clusterDir)).toEqual(names);
});
