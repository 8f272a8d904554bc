import { and, eq, gte } from 'drizzle-orm';
import { isPath } from './core/locations.ts';
import type { StoredRecord } from './read-records.ts';
import type { Snapshot } from './snapshot.ts';
import { records } from './tables.ts';

/**
 * Leaves out what a job has published to a table that was dropped, once other jobs fill a new table of that name. Such a record stays for its job's
 * calendar, but says nothing about the new table.
 */
export async function presentRecords({ db, storage }: Snapshot, found: readonly StoredRecord[]): Promise<StoredRecord[]> {
  const created = await storage.readCreationTimes(
    db,
    [...new Set(found.map(({ location }) => location))].filter((each) => !isPath(each)),
  );
  const isOlder = ({ location, publishedAt }: StoredRecord): boolean => publishedAt < (created.get(location) ?? publishedAt);
  const publishers = new Map<string, string[]>();
  for (const location of new Set(found.filter(isOlder).map(({ location }) => location))) {
    const isSince = and(eq(records.location, location), gte(records.publishedAt, created.get(location)!));
    publishers.set(
      location,
      (await db.select({ job: records.job }).from(records).where(isSince).groupBy(records.job)).map(({ job }) => job),
    );
  }
  return found.filter((record) => {
    const jobs = isOlder(record) ? publishers.get(record.location)! : [];
    return jobs.length === 0 || jobs.includes(record.job);
  });
}
