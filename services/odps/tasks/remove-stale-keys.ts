/** Removes the output of changed and removed keys from some files, for a task with `cache.by`. It fetches only their key columns. */

import { changedKeyColumns, changedRowsSql } from '../../fuxi/client.ts';
import type { TableFile } from '../core/stored-table.ts';
import { withPositionIds } from '../core/table-columns.ts';
import type { WrittenFiles } from '../engine/changes/rewrite-file.ts';
import { type FileWorkspace, type Upload, uploadAndRemove, withFileRows } from './file-rows.ts';
import { FILE, markMatches, matchedFiles, ROW, removeMatches } from './remove-rows.ts';
import type { Files, TableWork } from './table-work.ts';

const KEY_COLUMN = { id: 0, name: 'key', type: 'VARCHAR' };

export async function removeStaleKeys(
  workspace: FileWorkspace,
  { keySql, hasValues, keyColumns, keyFiles, markable, rewrite }: Extract<TableWork, { kind: 'remove' }>,
  files: Files,
  upload: Upload,
): Promise<WrittenFiles> {
  const old = files.slice(0, -keyFiles);
  const staleColumns = hasValues ? withPositionIds(changedKeyColumns(keyColumns)) : [KEY_COLUMN];
  await withFileRows(workspace, { files: files.slice(-keyFiles), columns: staleColumns }, (stale) =>
    withFileRows(workspace, { files: old, columns: keyColumns }, (rows) => {
      const ids = `${FILE}, ${ROW}`;
      const matches = hasValues
        ? changedRowsSql(ids, rows, keyColumns, stale)
        : `select ${ids} from ${rows} as earlier where ${keySql} in (select key from ${stale})`;
      return workspace.connection.run(`create temp table matches as from (${matches}) order by 1`);
    }),
  );
  const changed = await matchedFiles(workspace, old);
  const remove = changed.map(({ path }) => path);
  const save = async (path: string, written: TableFile[]): Promise<TableFile[]> =>
    (await uploadAndRemove(upload, written)).map((file) => ({ ...file, partition: rewrite?.partitions[path] ?? [] }));
  if (rewrite) return { add: await removeMatches(workspace, { columns: rewrite.columns, markable }, changed, save), remove, returned: [] };
  const vectors = await markMatches(workspace, markable, changed, save);
  return { add: [], remove, marked: Object.fromEntries(vectors.flatMap((own, i) => (own ? [[remove[i]!, own[0]!]] : []))), returned: [] };
}
