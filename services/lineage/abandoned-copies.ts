/**
 * A copy is *abandoned* when its mirror has published without it, because its source has vanished or is left out, or when an apply has removed
 * its mirror. Its record is marked with that run, until the mirror writes the copy again or the run is undone.
 */

import { and, eq, isNotNull, isNull, ne, or } from 'drizzle-orm';
import type { Queryable } from '../base/database.ts';
import { schemaOfTable } from '../odps/copies-contract.ts';
import type { AbandonedCopy, LineageChange } from './publish-contract.ts';
import { isAnyOf, type StoredRecord } from './read-records.ts';
import type { Snapshot } from './snapshot.ts';
import type { Storage } from './storage-contract.ts';
import { records } from './tables.ts';
import { recordId } from './versions.ts';

/** Marks the mirrors' copies that this run has not written. Call it after a publication's own records are written. */
export async function markAbandoned(storage: Storage, tx: Queryable, runId: string, mirrors: LineageChange['mirrors']): Promise<void> {
  if (!mirrors) return;
  const own = (await storage.listCopies(tx)).filter(
    ({ name, job }) => job === mirrors.job && mirrors.schemas.includes(schemaOfTable(name)),
  );
  const ids = own.map(({ name }) => recordId({ location: name }));
  // Another job may have overwritten a copy. Records before 0.5 have no mode.
  const isOfMirror = or(eq(records.mode, 'copy'), isNull(records.mode));
  await tx
    .update(records)
    .set({ abandonedBy: runId })
    .where(and(isAnyOf(records.id, ids), ne(records.runId, runId), isNull(records.abandonedBy), isOfMirror));
}

export async function unmarkAbandoned(tx: Queryable, runId: string): Promise<void> {
  await tx.update(records).set({ abandonedBy: null }).where(eq(records.abandonedBy, runId));
}

/** Those of the tables that are abandoned copies. */
export async function findAbandoned(storage: Storage, db: Queryable, tables: readonly string[]): Promise<AbandonedCopy[]> {
  const marked = await db
    .select({ table: records.location, job: records.job })
    .from(records)
    .where(and(isNotNull(records.abandonedBy), isAnyOf(records.location, tables)));
  if (marked.length === 0) return [];
  // A record outlasts its table, whose name another one may have now.
  const copies = new Set((await storage.listCopies(db)).map(({ name }) => name));
  return marked.filter(({ table }) => copies.has(table));
}

/** The abandoned copies that a record's own job has made it from, also through its other outputs. They are not among its inputs. */
export async function abandonedBefore(snapshot: Snapshot, record: StoredRecord): Promise<StoredRecord[]> {
  const found = new Map([[record.id, record]]);
  for (const reader of found.values()) for (const source of await snapshot.recordsBefore(reader)) found.set(source.id, source);
  return [...found.values()].slice(1).filter(({ abandonedBy }) => abandonedBy !== null);
}
