/** A trial commits its loads like any job, reads the result, and rolls back. So its tables are exactly those that a promotion gives. */

import { eq, sql } from 'drizzle-orm';
import { type Database, inTransaction, type Queryable } from '../../base/database.ts';
import type { TriedTable } from '../../fuxi/tables-contract.ts';
import type { FileMove } from '../../pangu/participant-contract.ts';
import type { StoredTable, TableFile } from '../core/stored-table.ts';
import { readDefinition, readTables } from '../store/read-tables.ts';
import { isOfTrial } from '../store/read-trial-table.ts';
import { trialTables } from '../tables.ts';
import { commitManifests } from './commit-changes.ts';
import type { ManifestToCommit } from './manifest.ts';

/** @param names all tables of the job, also those that it leaves unchanged. Idempotent. Errors: those of `commitManifests`. */
export function storeTrialTables(
  db: Database,
  runId: string,
  names: readonly string[],
  changes: readonly ManifestToCommit[],
): Promise<TriedTable[]> {
  return inTransaction(db, async (tx) => {
    for (const name of names.toSorted()) await readDefinition(tx, name, { lock: true });
    const earlier = await readTables(tx, names);
    const staged = new Map<string, string>();
    const moveFiles = async (moves: readonly FileMove[]): Promise<never[]> => {
      for (const { from, to } of moves) staged.set(to, from);
      return [];
    };
    await tx.execute(sql`savepoint trial`);
    await commitManifests({ tx, moveFiles }, changes, undefined);
    const committed = await readTables(tx, names);
    await tx.execute(sql`rollback to savepoint trial`);

    await forgetTrialTables(tx, runId);
    const tried: TriedTable[] = [];
    for (const table of committed) {
      const { name, files } = table;
      const [before, paths] = [earlier.find((each) => each.name === name), new Set(files.map(({ path }) => path))];
      const after = { ...table, files: files.map((file) => ({ ...file, path: staged.get(file.path) ?? file.path })) };
      const removed = before && { ...before, files: before.files.filter(({ path }) => !paths.has(path)) };
      await tx.insert(trialTables).values({ runId, name, after, removed });
      tried.push({ name, before: removed && sideOf(removed, removed.files), after: sideOf(after, after.files.filter(isOfTrial)) });
    }
    return tried;
  });
}

const sideOf = ({ columns, query }: StoredTable, files: readonly TableFile[]): TriedTable['after'] => ({
  ...(query !== null && { query }),
  columns: columns.map(({ name, type }) => ({ name, type })),
  files: files.length,
});

export async function forgetTrialTables(db: Queryable, runId: string): Promise<void> {
  await db.delete(trialTables).where(eq(trialTables.runId, runId));
}
