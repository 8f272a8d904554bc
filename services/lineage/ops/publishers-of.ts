import { and, or, type SQL, sql } from 'drizzle-orm';
import type { LineageContext } from '../context.ts';
import type { Output } from '../contract.ts';
import { parseTarget } from '../parse-target.ts';
import { overlaps, type StoredRecord } from '../read-records.ts';
import { records } from '../tables.ts';

type Publisher = Pick<StoredRecord, 'location' | 'job' | 'quotaGroup'>;

/** The RPC method `publishersOf`. */
export async function publishersOf(context: LineageContext, { outputs }: { outputs: Output[] }): Promise<{ publishers: Publisher[] }> {
  const { location, job, quotaGroup, partition } = records;
  const isReplacedBy = (output: Output): SQL | undefined =>
    and(
      overlaps(location, output.location),
      output.partition && sql`(${partition} is null or ${partition} @> ${JSON.stringify(output.partition)}::jsonb)`,
    );
  const found = await context.snapshot.db
    .select({ location, job, quotaGroup })
    .from(records)
    .where(or(sql`false`, ...outputs.map((output) => isReplacedBy(parseTarget(context, output)))))
    .groupBy(location, job, quotaGroup);
  return { publishers: found.filter((each) => context.mayRead(each.location)) };
}
