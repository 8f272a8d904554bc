/** Moves the records of a job to its new name, also those that an undo would restore. */

import { and, eq, sql } from 'drizzle-orm';
import type { Queryable } from '../base/database.ts';
import type { Run } from './contract.ts';
import { journal, records } from './tables.ts';
import { packReplaced, unpackReplaced } from './undo/entries.ts';

export async function renameInLineage(tx: Queryable, { job, quotaGroup }: Pick<Run, 'job' | 'quotaGroup'>, name: string): Promise<void> {
  await tx
    .update(records)
    .set({ job: name })
    .where(and(eq(records.job, job), eq(records.quotaGroup, quotaGroup)));
  const isOfJob = sql`${journal.run} @> ${JSON.stringify({ job, quotaGroup })}::jsonb`;
  for (const { runId } of await tx
    .select({ runId: journal.runId })
    .from(journal)
    .where(and(isOfJob, eq(journal.state, 'kept')))
    .for('update')) {
    const [entry] = await tx.select().from(journal).where(eq(journal.runId, runId));
    const replaced = unpackReplaced(entry!.packed);
    for (const record of replaced.records) if (record.job === job && record.quotaGroup === quotaGroup) record.job = name;
    await tx
      .update(journal)
      .set({ run: { ...entry!.run, job: name }, packed: packReplaced(replaced) })
      .where(eq(journal.runId, runId));
  }
}
