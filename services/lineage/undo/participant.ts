/** The participant `undo`: reverses publications, the newest first, in one transaction of a Pangu master. */

import { and, desc, gt, isNull } from 'drizzle-orm';
import type { Queryable } from '../../base/database.ts';
import type { Participant } from '../../pangu/participant-contract.ts';
import { unmarkAbandoned } from '../abandoned-copies.ts';
import { LineageError, type Run } from '../contract.ts';
import { outputName } from '../core/locations.ts';
import { followChangedColumns, lockTables } from '../participant.ts';
import type { UndoChange } from '../publish-contract.ts';
import { isAnyOf, overlaps } from '../read-records.ts';
import type { Storage, UndoStorage } from '../storage-contract.ts';
import { inputs, journal, records } from '../tables.ts';
import { recordId } from '../versions.ts';
import { releaseEntry, storeOf, type Target, unpackReplaced } from './entries.ts';

/** Errors: CannotUndo, RolledBack. */
export const undoPublications = (storage: Storage, stores: UndoStorage): Participant<UndoChange> => ({
  prepare: ({ serialize }) => serialize(),

  async commit({ tx }, { runIds, isPreview }) {
    for (const entry of await tx.select().from(journal).where(isAnyOf(journal.runId, runIds)).orderBy(desc(journal.position)))
      await undoEntry(storage, stores, tx, entry);
    if (isPreview) throw new LineageError('RolledBack', 'this is a preview');
  },
});

const NAMED_MAX = 3;
const NOT_KEPT = 'is not kept any more, because its time was over, the space was needed, or it was purged';

async function undoEntry(storage: Storage, stores: UndoStorage, tx: Queryable, entry: typeof journal.$inferSelect): Promise<void> {
  if (entry.state !== 'kept')
    throw new LineageError('CannotUndo', entry.state === 'undone' ? 'it is undone already' : `what it has replaced ${NOT_KEPT}`);
  const [outputs, replaced] = [entry.outputs.map(({ output }) => output), unpackReplaced(entry.packed)];
  const columns = await lockTables(storage, tx, outputs);
  const later = (
    await tx
      .delete(records)
      .where(isAnyOf(records.id, outputs.map(recordId)))
      .returning()
  ).find(({ runId }) => runId !== entry.runId);
  if (later) throw publishedBy(later, entry.run);
  for (const { target, saved } of replaced.targets) {
    const outcome = await storeOf(stores, target).restore(tx, target, saved);
    if (outcome === 'gone') throw new LineageError('CannotUndo', `the earlier content of ${target.location} ${NOT_KEPT}`);
    if (outcome === 'changed') throw await whoHasChanged(storage, tx, target, entry.publishedAt);
  }
  await followChangedColumns(storage, tx, columns);
  for (const { inputs: read, publishedAt, ...record } of replaced.records) {
    await tx.insert(records).values({ ...record, publishedAt: new Date(publishedAt) });
    if (read.length > 0) await tx.insert(inputs).values(read);
  }
  await unmarkAbandoned(tx, entry.runId);
  await releaseEntry(stores, tx, entry.runId, 'undone');
}

const publishedBy = ({ workflowId, runId, parentRunId, job, location, partition }: typeof records.$inferSelect, own: Run): LineageError =>
  new LineageError(
    'CannotUndo',
    `${parentRunId ? `a run of the pipeline ${job}` : `${workflowId} (run ${runId})`} has published ${outputName({ location, partition: partition ?? {} })} since, and would have to be undone first${job === own.job && !parentRunId ? '; --and-later includes all later runs of this job that are in the way' : ''}`,
  );

/** Only jobs leave their names. */
async function whoHasChanged(
  storage: Storage,
  tx: Queryable,
  { kind, location, partitions = [{}] }: Target,
  since: Date,
): Promise<LineageError> {
  // A job with the same partition would have been found by its record.
  const mayOverlap = partitions.some((each) => Object.keys(each).length === 0) ? undefined : isNull(records.partition);
  const writers = await tx
    .select({ id: records.workflowId })
    .from(records)
    .where(and(overlaps(records.location, location), gt(records.publishedAt, since), mayOverlap))
    .orderBy(desc(records.publishedAt))
    .limit(NAMED_MAX);
  const changes = kind === 'table' ? await storage.changesSince(tx, location, since) : [];
  const known = [
    ...(changes.length > 0 ? [`the last changes of the table are ${changes.slice(-NAMED_MAX).join(', ')}`] : []),
    writers.length > 0
      ? `the last jobs that wrote there are ${writers.map(({ id }) => id).join(', ')}`
      : 'no job is known to have done that',
  ];
  return new LineageError('CannotUndo', [`${location} was changed or removed since`, ...(kind === 'cursors' ? [] : known)].join('; '));
}
