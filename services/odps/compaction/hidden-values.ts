import type { Queryable } from '../../base/database.ts';
import { vectorAt } from '../../base/deletion-vectors.ts';
import { mapInParallel } from '../../base/in-parallel.ts';
import { readFooter, readFooterBytes } from '../../datasets/client.ts';
import type { PanguClient } from '../../pangu/contract.ts';
import type { TableFile } from '../core/stored-table.ts';
import { nameInFiles } from '../core/table-columns.ts';
import { filesAt } from '../store/read-table-at.ts';
import { readDefinition } from '../store/read-tables.ts';
import { readableFiles } from '../tasks/file-rows.ts';

const FOOTERS_AT_ONCE = 16;

/** The current files of a table that store values which no query sees: deleted rows, or dropped columns. */
export async function filesWithHiddenValues(db: Queryable, pangu: PanguClient, name: string): Promise<TableFile[]> {
  const table = await readDefinition(db, name);
  if (!table) return [];
  const keys = new Set(table.columns.map((column) => nameInFiles(column).toLowerCase()));
  const isDropped = (column: { name: string; key?: string }): boolean => !keys.has(nameInFiles(column).toLowerCase());
  const hasDropped = table.pastColumns.some(({ columns }) => columns.some(isDropped));
  const files = await filesAt(db, table.id, table.version);
  const isHiding = await mapInParallel(
    readableFiles(pangu, files),
    FOOTERS_AT_ONCE,
    async (file) => vectorAt(file.path) || (hasDropped && readFooter(await readFooterBytes(file)).columns.some(isDropped)),
  );
  return files.filter((_, i) => isHiding[i]);
}
