/** One instance of a merge. It fetches only the key columns of its files, and writes those files again that have keys of the new rows. */

import { createWriteStream } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { loosenessOf, normalizedSql } from '../../connections/keys-contract.ts';
import { LocalFiles, parquetQuery, quotedName, sparseTable } from '../../datasets/client.ts';
import type { PanguClient } from '../../pangu/contract.ts';
import { knownColumn } from '../core/alter-columns.ts';
import { inBatch } from '../core/batches.ts';
import type { WrittenFiles } from '../engine/changes/rewrite-file.ts';
import { groupRowsFor, MERGED_FILE_SIZE, writeFiles } from '../engine/write-files.ts';
import type { Workspace } from '../loads/plan-load.ts';
import { uploadFiles } from '../loads/stage-files.ts';
import type { Files, TableWork } from './table-work.ts';

/** @param files some of the table's, and then all new ones */
export async function removeKeys(
  pangu: PanguClient,
  workspace: Workspace,
  work: Extract<TableWork, { kind: 'merge' }>,
  files: Files,
  to: string,
  signal: AbortSignal,
): Promise<WrittenFiles> {
  const { connection, directory } = workspace;
  const { layout, newFiles, partitions, batches } = work;
  const columns = work.key.map((name) => knownColumn(layout.columns, name));
  const keys = columns.map(({ name }) => quotedName(name)).join(', ');
  const cache = new LocalFiles(directory, 0);
  const storeKeys = async (name: string, sources: Files): Promise<void> => {
    await connection.run(
      `create temp table ${name} ("/file" int, ${columns.map((column) => `${quotedName(column.name)} ${column.type}`)})`,
    );
    for (const [index, { path, size }] of sources.entries()) {
      const used = cache.begin();
      const read = (start: number, length: number) => pangu.createReadStream(path, { start, end: start + length - 1 });
      const table = sparseTable(connection, 'file_keys', [{ path, size, isCompressed: false, read }], columns, { used });
      const reads = { columns: new Set(columns.map((column) => column.name)), filters: [new Map()], rowsMax: Number.POSITIVE_INFINITY };
      await (await table.choose(reads)).fetch();
      await connection.run(`insert into ${name} select ${index}, ${keys} from file_keys`);
      await used.end();
    }
  };
  await storeKeys('new_keys', files.slice(-newFiles));
  await storeKeys('old_keys', files.slice(0, -newFiles));
  const isSame = columns.map((column) =>
    ['old_keys', 'new_keys']
      .map((side) => normalizedSql(`${side}.${quotedName(column.name)}`, loosenessOf(column, work.looseColumns)))
      .join(' = '),
  );
  await connection.run(`create temp table matches as from old_keys semi join new_keys on ${isSame.join(' and ')} order by "/file"`);
  await connection.run('drop table old_keys; drop table new_keys');
  const done: Required<WrittenFiles> = { add: [], remove: [], returned: [] };
  const local = join(directory, 'whole.parquet');
  for (const [index] of (await connection.runAndReadAll('select distinct "/file" from matches order by all')).getRows()) {
    const { path } = files[index as number]!;
    await pipeline(pangu.createReadStream(path), createWriteStream(local));
    const { query } = await parquetQuery(connection, [{ path: local, source: path }], layout.columns);
    const others = `from (${query}) anti join (from matches where "/file" = ${index}) using (${keys})`;
    const sizes = { fileSize: MERGED_FILE_SIZE, groupRows: await groupRowsFor(connection, [local]) };
    const written = await writeFiles(connection, others, { ...layout, partitionedBy: [] }, directory, sizes);
    for (const file of await uploadFiles(pangu, inBatch(written, batches[path]), to, signal))
      done.add.push({ ...file, partition: partitions[path]! });
    done.remove.push(path);
    for (const file of written) await rm(file.path);
  }
  return done;
}
