import { sql } from 'drizzle-orm';
import type { MasterContext } from '../context.ts';
import { sealOpenLogChunks } from './end-open-logs.ts';

/**
 * Seals the open chunks of logs that came under a quota while they were being written, and so have no quota reservation (`reserved`) yet. Masters do
 * not know the length of an open chunk, so its writers could fill it completely. Sealing determines the length, and the quota limits the next chunk.
 */
export function sealLogsUnderNewQuota(context: MasterContext): Promise<void> {
  const limited = sql`
    i.reserved is null and exists (select from pangu.quotas where bytes_max is not null) and exists (
      select from pangu.quotas_above(i.parent) as above (directory) join pangu.quotas q on q.directory = above.directory where q.bytes_max is not null
    )`;
  return sealOpenLogChunks(context, limited, 'a quota applies to it now');
}
