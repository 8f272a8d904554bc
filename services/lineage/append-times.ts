import { and, eq, isNotNull, ne, sql } from 'drizzle-orm';
import type { Queryable } from '../base/database.ts';
import { BATCH_COLUMN } from '../fuxi/tables-contract.ts';
import type { FindAppendTimes } from './publish-contract.ts';
import { records } from './tables.ts';
import { partitionVersion } from './versions.ts';

/** Records outlive their rows and their table. A worker without a database (`db`) finds none. */
export const createFindAppendTimes =
  (db: Queryable | undefined): FindAppendTimes =>
  async (table) => {
    const batch = sql<string>`${records.partition} ->> ${BATCH_COLUMN}::text`;
    const found = await db
      ?.select({ batch, at: records.publishedAt })
      .from(records)
      .where(and(eq(records.location, table), isNotNull(batch), ne(records.version, partitionVersion([]))));
    return new Map(found?.map((each) => [each.batch, each.at.getTime()]));
  };
