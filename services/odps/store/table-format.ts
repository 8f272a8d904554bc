/**
 * Deletion vectors are format 2 of tables, which releases before 0.4 can't read. Portable columns are format 3: a release before 0.5 would add files
 * in another form to them, and round their values. A format is not written while such a process may run. Before its first use it is recorded: in
 * Nuwa, so that `feitian upgrade` refuses the way back, and in Postgres, so that those releases don't start.
 */
import { sql } from 'drizzle-orm';
import type { Queryable } from '../../base/database.ts';
import { TABLE_FORMAT, vectorEndingOf } from '../../base/deletion-vectors.ts';
import { mayWriteFormat, recordFormat } from '../../hosts/client.ts';
import type { NuwaClient } from '../../nuwa/contract.ts';
import { isMarkable } from '../core/deleted-share.ts';
import type { TableFile } from '../core/stored-table.ts';
import { formats } from '../tables.ts';

const DELETION_VECTORS = { name: 'tables', format: 2, since: '0.4.0' };
const PORTABLE_COLUMNS = { name: 'tables', format: 3, since: '0.5.0' };

export interface FormatGate {
  /** Whether the format could be recorded now. */
  allows(): Promise<boolean>;
  /** Closes the way back. @returns whether the format may be written */
  record(): Promise<boolean>;
}

/** Without `nuwa`, the format is never written. */
function createFormatGate(db: Queryable, nuwa: NuwaClient | undefined, wanted: typeof DELETION_VECTORS): FormatGate {
  let isRecorded = false;
  return {
    allows: async () => isRecorded || (nuwa !== undefined && (await mayWriteFormat(nuwa, wanted))),
    async record() {
      if (isRecorded) return true;
      if (!nuwa || !(await recordFormat(nuwa, wanted))) return false;
      await db.insert(formats).values({ format: wanted.format }).onConflictDoNothing();
      isRecorded = true;
      return true;
    },
  };
}

export const createPortableGate = (db: Queryable, nuwa: NuwaClient | undefined): FormatGate => createFormatGate(db, nuwa, PORTABLE_COLUMNS);

export interface VectorGate {
  /** Those of the files that a change may give a deletion vector, by path. */
  markable(files: readonly TableFile[]): Promise<Record<string, TableFile>>;
  /** Call it before new files are published. False if they have a vector, and an upgrade has begun meanwhile. */
  admits(files: readonly TableFile[]): Promise<boolean>;
}

/** Without `nuwa`, files are always written again. */
export function createVectorGate(db: Queryable, nuwa: NuwaClient | undefined): VectorGate {
  const gate = createFormatGate(db, nuwa, DELETION_VECTORS);
  return {
    async markable(files) {
      const large = files.filter(isMarkable);
      const isAllowed = large.length > 0 && (await gate.allows());
      return Object.fromEntries(isAllowed ? large.map((file) => [file.path, file]) : []);
    },
    admits: async (files) => !files.some(({ path }) => vectorEndingOf(path)) || gate.record(),
  };
}

/** Without this, a trigger stops the removal of old versions: an earlier release would take the data files of vectors for garbage. */
export async function declareFormat(tx: Queryable): Promise<void> {
  await tx.execute(sql`select set_config('feitian.table_format', ${String(TABLE_FORMAT)}, true)`);
}
