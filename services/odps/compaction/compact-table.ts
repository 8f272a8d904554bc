/** Compaction joins small files, and drops the rows that deletion vectors mark. Each step is a version with the same rows as the one before. */
import { mkdtemp, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { assertInvariant } from '../../base/assert.ts';
import { dataFileOf } from '../../base/deletion-vectors.ts';
import { hasCode } from '../../base/errors.ts';
import { ODPS_SERVICE } from '../contract.ts';
import { batchOfFile, inBatch } from '../core/batches.ts';
import { needsRewrite } from '../core/deleted-share.ts';
import { planCompaction, SMALL_BYTES_MAX } from '../core/plan-compaction.ts';
import type { StoredTable, TableFile } from '../core/stored-table.ts';
import { countRows } from '../engine/changes/context.ts';
import type { QueryServices } from '../engine/open-query.ts';
import { interruptOn } from '../interrupt-on.ts';
import type { TableStore } from '../store/table-store.ts';
import { joinFiles } from '../tasks/join-files.ts';
import { sizeOfFiles } from '../tasks/table-work.ts';

type Services = Pick<QueryServices, 'database' | 'storage' | 'store' | 'scratchDirectory' | 'stages'>;

const MERGES_MAX = 16;
/** A change of one of the files wastes its rewrite, so a round is short. */
const REWRITE_BYTES_MAX = 2 ** 30;

/** One round of compaction. @param rewrite data files to write again in any case. @returns the number of files that were replaced */
export async function compactTable(services: Services, name: string, signal: AbortSignal, rewrite: ReadonlySet<string>): Promise<number> {
  const { database, storage, store, scratchDirectory } = services;
  const [table] = await store.read([name]);
  if (!table) return 0;
  const spared = new Set(await store.filesOfTrials(name));
  const free = table.files.filter(({ path }) => !spared.has(path));
  const groups = planCompaction(free).slice(0, MERGES_MAX);
  const grouped = new Set(groups.flat());
  let bytes = 0;
  const outdated = free
    .filter((file) => !grouped.has(file) && (needsRewrite(file) || rewrite.has(dataFileOf(file.path))))
    .filter(({ size }) => (bytes += size) - size < REWRITE_BYTES_MAX);
  const needsTasks = sizeOfFiles(outdated) > SMALL_BYTES_MAX;

  const directory = await mkdtemp(join(scratchDirectory, 'query-'));
  const workspace = { pangu: storage.pangu, connection: await database.connect(), directory, signal };
  const stopWatching = interruptOn(signal, workspace.connection);
  try {
    let replaced = 0;
    for (const files of [...groups, ...(needsTasks ? [] : outdated.map((file) => [file]))]) {
      if (await store.isHeld(table.id)) return replaced;
      const joined = await joinFiles(workspace, table.columns, files, (local) => store.store(table.id, local, signal));
      replaced += await replace(store, table, files, joined);
    }
    if (!needsTasks || (await store.isHeld(table.id))) return replaced;
    const adopt = (files: TableFile[]) => store.store(table.id, files, signal, 'pangu');
    const work = { kind: 'compact', columns: table.columns } as const;
    const { add } = await services.stages.rewrite(
      workspace,
      { sql: `-- compact ${name}`, user: ODPS_SERVICE, work, files: outdated, adopt },
      signal,
    );
    for (const [i, file] of outdated.entries()) replaced += await replace(store, table, [file], add[i]!);
    return replaced;
  } finally {
    stopWatching();
    workspace.connection.closeSync();
    await rm(directory, { recursive: true, force: true });
  }
}

/** @returns the number of replaced files, which is 0 if a change has come first */
async function replace(
  store: TableStore,
  { id, name, columns }: StoredTable,
  files: readonly TableFile[],
  joined: TableFile,
): Promise<number> {
  assertInvariant(joined.rows === countRows(files), `the compacted files of ${name} have another number of rows`);
  const add = inBatch([{ ...joined, partition: files[0]!.partition }], batchOfFile(files[0]!));
  try {
    await store.publish(id, { change: 'compact', add, remove: files.map(({ path }) => path), columns });
    return files.length;
  } catch (error) {
    // After any other error, the version may have been published.
    if (!hasCode(error, 'Conflict', 'UnknownTable')) throw error;
    await store.discard([joined.path]);
    return 0;
  }
}
