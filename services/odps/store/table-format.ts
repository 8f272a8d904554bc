/**
 * Deletion vectors are format 2 of tables, which releases before 0.4 can't read. None is written while such a process may run. Just before the first
 * is published, the format is recorded: in Nuwa, so that `feitian upgrade` refuses the way back, and in Postgres, so that those releases don't start.
 */
import { sql } from 'drizzle-orm';
import type { Queryable } from '../../base/database.ts';
import { TABLE_FORMAT, vectorEndingOf } from '../../base/deletion-vectors.ts';
import { mayWriteFormat, recordFormat } from '../../hosts/client.ts';
import type { NuwaClient } from '../../nuwa/contract.ts';
import { isMarkable } from '../core/deleted-share.ts';
import { formats } from '../tables.ts';
import type { TableFile } from './stored-table.ts';

const DELETION_VECTORS = { name: 'tables', format: TABLE_FORMAT, since: '0.4.0' };

export interface VectorGate {
  /** Those of the files that a change may give a deletion vector, by path. */
  markable(files: readonly TableFile[]): Promise<Record<string, TableFile>>;
  /** Call it before new files are published. False if they have a vector, and an upgrade has begun meanwhile. */
  admits(files: readonly TableFile[]): Promise<boolean>;
}

/** Without `nuwa`, files are always written again. */
export function createVectorGate(db: Queryable, nuwa: NuwaClient | undefined): VectorGate {
  let isRecorded = false;
  return {
    async markable(files) {
      const large = files.filter(isMarkable);
      const isAllowed = large.length > 0 && nuwa && (isRecorded || (await mayWriteFormat(nuwa, DELETION_VECTORS)));
      return Object.fromEntries(isAllowed ? large.map((file) => [file.path, file]) : []);
    },
    async admits(files) {
      if (isRecorded || !files.some(({ path }) => vectorEndingOf(path))) return true;
      if (!nuwa || !(await recordFormat(nuwa, DELETION_VECTORS))) return false;
      await db.insert(formats).values({ format: TABLE_FORMAT }).onConflictDoNothing();
      isRecorded = true;
      return true;
    },
  };
}

/** Without this, a trigger stops the removal of old versions: an earlier release would take the data files of vectors for garbage. */
export async function declareFormat(tx: Queryable): Promise<void> {
  await tx.execute(sql`select set_config('feitian.table_format', ${String(TABLE_FORMAT)}, true)`);
}
