/** One instance of a merge. It fetches only the key columns of its files, and removes the rows that have keys of the new rows. */

import { loosenessOf, normalizedSql } from '../../connections/keys-contract.ts';
import { quotedName } from '../../datasets/client.ts';
import { knownColumn } from '../core/alter-columns.ts';
import { inBatch } from '../core/batches.ts';
import type { TableFile } from '../core/stored-table.ts';
import type { TableColumn } from '../core/table-columns.ts';
import type { WrittenFiles } from '../engine/changes/rewrite-file.ts';
import { differsSql, type FileWorkspace, type Upload, uploadAndRemove, withFileRows } from './file-rows.ts';
import { FILE, type MatchedFile, matchedFiles, ROW, removeMatches } from './remove-rows.ts';
import type { Files, TableWork } from './table-work.ts';

type Merge = Extract<TableWork, { kind: 'merge' }>;

/** The temporary table `matches` has the id of each replaced row, and that of its new row. */
const NEW_ROW = `((new.${FILE} << 36) + new.${ROW} + 1)`;

/** @param files some of the table's, and then all new ones */
export async function removeKeys(workspace: FileWorkspace, work: Merge, files: Files, upload: Upload): Promise<WrittenFiles> {
  const { layout, newFiles, batches, partitions, markable } = work;
  const [old, fresh] = [files.slice(0, -newFiles), files.slice(-newFiles)];
  const checksums = await findMatches(workspace, work, old, fresh);
  const changed = await matchedFiles(workspace, old);
  const changesNothing = work.comparesValues && (await haveSameValues(workspace, layout.columns, changed, fresh));

  const save = async (path: string, written: TableFile[]): Promise<TableFile[]> =>
    (await uploadAndRemove(upload, inBatch(written, batches[path]))).map((file) => ({ ...file, partition: partitions[path]! }));
  const add = await removeMatches(workspace, { columns: layout.columns, markable }, changed, save);
  return { add, remove: changed.map(({ path }) => path), returned: [], changesNothing, checksums };
}

/** Creates `matches`. If the checksums of all instances add up, each new row replaces exactly one old row. */
function findMatches(
  workspace: FileWorkspace,
  { key, layout, looseColumns }: Merge,
  old: Files,
  fresh: Files,
): Promise<WrittenFiles['checksums']> {
  const { connection } = workspace;
  const columns = key.map((name) => knownColumn(layout.columns, name));
  const isSame = columns.map((column) =>
    ['old', 'new'].map((side) => normalizedSql(`${side}.${quotedName(column.name)}`, loosenessOf(column, looseColumns))).join(' = '),
  );
  return withFileRows(workspace, { files: fresh, columns }, async (newKeys) => {
    await withFileRows(workspace, { files: old, columns }, (oldKeys) =>
      connection.run(`create temp table matches as select old.${FILE}, old.${ROW}, min(${NEW_ROW}) as new_row
        from ${oldKeys} as old join ${newKeys} as new on ${isSame.join(' and ')} group by all order by 1`),
    );
    const sum = (id: string, rows: string): string => `(select coalesce(sum(hash(${id})), 0)::varchar from ${rows})`;
    const answer = await connection.runAndReadAll(
      `select ${sum(NEW_ROW, `${newKeys} as new`)} as "all", ${sum('new_row', 'matches')} as matched`,
    );
    return answer.getRowObjects()[0] as WrittenFiles['checksums'];
  });
}

/** Compares each replaced row with its new row. It begins with one row group, since most merges differ at once. */
async function haveSameValues(
  workspace: FileWorkspace,
  columns: readonly TableColumn[],
  old: readonly MatchedFile[],
  fresh: Files,
): Promise<boolean> {
  const differs = columns.map(({ name }) => differsSql(`old.${quotedName(name)}`, `new.${quotedName(name)}`));
  const isSameIn = (newRows: string, files: readonly MatchedFile[], positions?: number[]): Promise<boolean> =>
    withFileRows(workspace, { files, columns, positions }, async (oldRows) => {
      const found = await workspace.connection.runAndReadAll(`select 1 from ${oldRows} as old
        join matches on matches.${FILE} = [${files.map(({ index }) => index)}][old.${FILE} + 1] and matches.${ROW} = old.${ROW}
        join ${newRows} as new on ${NEW_ROW} = matches.new_row where true in (${differs}) limit 1`);
      return found.currentRowCount === 0;
    });
  if (!old[0]) return true;
  return withFileRows(workspace, { files: fresh, columns }, async (newRows) => {
    if (!(await isSameIn(newRows, [old[0]!], [old[0]!.firstRow]))) return false;
    // Each round reads the new rows again, so the rounds double in size.
    for (let at = 0; at < old.length; at = 2 * at + 1) if (!(await isSameIn(newRows, old.slice(at, 2 * at + 1)))) return false;
    return true;
  });
}
