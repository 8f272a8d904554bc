import { and, eq, or, sql } from 'drizzle-orm';
import type { Queryable } from '../base/database.ts';
import type { Output } from './contract.ts';
import type { EarlierMerge } from './publish-contract.ts';
import { records } from './tables.ts';
import { recordId } from './versions.ts';

/** Reads what a merge goes on from. A document may spell a partition in another way than the catalogue, so the writer finds the record too. */
export async function readEarlierMerge(db: Queryable, output: Output, writer: string): Promise<EarlierMerge | undefined> {
  const hasWriter = sql`${records.merges} @> ${JSON.stringify({ programs: [{ writer }] })}::jsonb`;
  const [found] = await db
    .select({ history: records.merges, job: records.job, period: records.period, mode: records.mode })
    .from(records)
    .where(and(eq(records.location, output.location), or(eq(records.id, recordId(output)), hasWriter)));
  return found && { ...found, mode: found.mode ?? undefined, history: found.history ?? undefined };
}
