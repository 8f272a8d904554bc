import { and, ne, or, type SQL, sql } from 'drizzle-orm';
import type { LineageContext } from '../context.ts';
import type { Output } from '../contract.ts';
import { parseTarget } from '../parse-target.ts';
import { overlaps, type StoredRecord } from '../read-records.ts';
import { journal, records } from '../tables.ts';

type Publisher = Pick<StoredRecord, 'location' | 'job' | 'quotaGroup'>;

interface Request {
  outputs: Output[];
  withEarlier?: boolean | undefined;
}

/** The RPC method `publishersOf`. */
export async function publishersOf(context: LineageContext, { outputs, withEarlier }: Request): Promise<{ publishers: Publisher[] }> {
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
  for (const output of withEarlier ? outputs : []) found.push(...(await earlierPublishers(context, parseTarget(context, output).location)));
  return { publishers: found.filter((each) => context.mayRead(each.location)) };
}

/** A record names only the latest publisher, but the journal has all recent ones. */
async function earlierPublishers({ snapshot }: LineageContext, location: string): Promise<Publisher[]> {
  const job = sql<string>`${journal.run} ->> 'job'`;
  const quotaGroup = sql<string>`${journal.run} ->> 'quotaGroup'`;
  const found = await snapshot.db
    .select({ job, quotaGroup })
    .from(journal)
    .where(and(ne(journal.state, 'undone'), sql`${journal.outputs} @> ${JSON.stringify([{ output: { location } }])}::jsonb`))
    .groupBy(job, quotaGroup);
  return found.map((publisher) => ({ ...publisher, location }));
}
