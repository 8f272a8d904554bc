/** Reads the journal, and releases what its entries keep. */

import { and, desc, eq, or, type SQL, sql } from 'drizzle-orm';
import { type Queryable, rows } from '../../base/database.ts';
import type { Reversible, Space } from '../../pangu/participant-contract.ts';
import { outputName } from '../core/locations.ts';
import { packJson, unpackJson } from '../packed-json.ts';
import type { JournalEntry } from '../publish-contract.ts';
import { isAnyOf, type StoredRecord } from '../read-records.ts';
import type { UndoStorage } from '../storage-contract.ts';
import { journal } from '../tables.ts';

export type Kind = 'directory' | 'objects' | 'table' | 'cursors';

export interface Target {
  kind: Kind;
  location: string;
  /** For a table, as in `UndoStorage`. */
  partitions?: Record<string, string>[];
}

/** The column `packed`. */
export interface Replaced {
  targets: { target: Target; saved: unknown }[];
  records: StoredRecord[];
}

/** Replaced outputs may take this share of the space that would be free without them, so they shrink as the disks or a quota fill. */
const SHARE_OF_FREE_SPACE = 0.2;

export const storeOf = (stores: UndoStorage, { kind }: Target): Reversible<unknown> => stores[kind];
export const packReplaced = (replaced: Replaced): string => packJson(replaced);
export const unpackReplaced = (packed: string): Replaced => unpackJson(packed);

async function readEntries(db: Queryable, which: SQL | undefined): Promise<JournalEntry[]> {
  const { run, publishedAt, outputs, cursors, state, position } = journal;
  return await db.select({ run, publishedAt, outputs, cursors, state }).from(journal).where(which).orderBy(desc(position));
}

/** The publications of these runs and of their steps, the newest first. */
export const readJournal = (db: Queryable, runIds: readonly string[]): Promise<JournalEntry[]> =>
  readEntries(db, or(isAnyOf(journal.runId, runIds), isAnyOf(journal.parentRunId, runIds)));

/** The later publications of the same job that have replaced one of this one's outputs, or one of theirs. The newest comes first. */
export async function readLaterEntries(db: Queryable, { run: { runId, job, quotaGroup }, outputs }: JournalEntry): Promise<JournalEntry[]> {
  const later = await readEntries(
    db,
    sql`run @> ${JSON.stringify({ job, quotaGroup })}::jsonb and parent_run_id is null and state <> 'undone'
      and position > (select position from lineage.journal where run_id = ${runId})`,
  );
  const [names, found] = [new Set(outputs.map(({ output }) => outputName(output))), [] as JournalEntry[]];
  for (const entry of later.reverse()) {
    const own = entry.outputs.map(({ output }) => outputName(output));
    if (!own.some((name) => names.has(name))) continue;
    for (const name of own) names.add(name);
    found.push(entry);
  }
  return found.reverse();
}

/** The transaction must be serialised. */
export async function releaseEntry(stores: UndoStorage, tx: Queryable, runId: string, state: 'released' | 'undone'): Promise<void> {
  const isKept = and(eq(journal.runId, runId), eq(journal.state, 'kept'));
  for (const { packed } of await tx.select({ packed: journal.packed }).from(journal).where(isKept))
    for (const { target, saved } of unpackReplaced(packed).targets) await storeOf(stores, target).release(tx, saved);
  await tx.update(journal).set({ state, packed: '', fileLists: [] }).where(isKept);
}

/** The runs of the entries that have expired, or that are the oldest beyond the allowed space. */
export async function dueEntries(db: Queryable, free: Space): Promise<string[]> {
  const exceeds = (unit: keyof Space): SQL => {
    const column = sql.raw(unit);
    return sql`${column} > 0 and sum(${column}) over (order by position desc)
      > ${SHARE_OF_FREE_SPACE}::float8 * (${Math.min(free[unit], Number.MAX_SAFE_INTEGER)}::float8 + sum(${column}) over ())`;
  };
  const due = await rows<{ id: string }>(
    db,
    sql`select id from (
        select run_id as id, position, keep_until <= now() or ${exceeds('bytes')} or ${exceeds('files')} as is_due from lineage.journal where state = 'kept'
      ) entries where is_due order by position`,
  );
  return due.map(({ id }) => id);
}
