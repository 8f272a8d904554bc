import { createWriteStream } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { assertInvariant } from '../../base/assert.ts';
import { hasCode } from '../../base/errors.ts';
import { inParallel } from '../../base/in-parallel.ts';
import { parquetQuery } from '../../datasets/client.ts';
import { planCompaction } from '../core/plan-compaction.ts';
import { countRows } from '../engine/changes/context.ts';
import type { QueryServices } from '../engine/open-query.ts';
import { takeTurn } from '../engine/turns.ts';
import { writeFiles } from '../engine/write-files.ts';
import { interruptOn } from '../interrupt-on.ts';
import type { StoredTable, TableFile } from '../store/stored-table.ts';

type Services = Pick<QueryServices, 'database' | 'storage' | 'store' | 'scratchDirectory'>;

const FILES_AT_ONCE = 8;
const MERGES_MAX = 16;

/** One round of compaction. Each merge is a version with the same rows as the one before. @returns the number of files that were replaced */
export async function compactTable(services: Services, name: string, signal: AbortSignal): Promise<number> {
  const { store } = services;
  const [table] = await store.read([name]);
  if (!table) return 0;
  let replaced = 0;
  for (const files of planCompaction(table.files).slice(0, MERGES_MAX)) {
    if (await store.isHeld(table.id)) break;
    const add = await mergeFiles(services, table, files, signal);
    try {
      await store.publish(table.id, { change: 'compact', add, remove: files.map(({ path }) => path), columns: table.columns });
    } catch (error) {
      // After any other error, the version may have been published.
      if (!hasCode(error, 'Conflict', 'UnknownTable')) throw error;
      await store.discard(add.map(({ path }) => path));
      break;
    }
    replaced += files.length;
  }
  return replaced;
}

async function mergeFiles(
  { database, storage, store, scratchDirectory }: Services,
  table: StoredTable,
  files: readonly TableFile[],
  signal: AbortSignal,
): Promise<TableFile[]> {
  const directory = await mkdtemp(join(scratchDirectory, 'query-'));
  const connection = await database.connect();
  const stopWatching = interruptOn(signal, connection);
  try {
    const copies = files.map(({ path }, i) => ({ source: path, path: join(directory, `${i}.parquet`) }));
    await inParallel(copies, FILES_AT_ONCE, ({ source, path }) =>
      pipeline(storage.pangu.createReadStream(source), createWriteStream(path), { signal }),
    );
    const { query } = await parquetQuery(connection, copies, table.columns);
    const merged = await takeTurn(signal, () => writeFiles(connection, query, table, directory));
    assertInvariant(countRows(merged) === countRows(files), `the merged files of ${table.name} have another number of rows`);
    return await store.store(table.id, merged, signal);
  } finally {
    stopWatching();
    connection.closeSync();
    await rm(directory, { recursive: true, force: true });
  }
}
