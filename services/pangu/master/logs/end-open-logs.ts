import { type SQL, sql } from 'drizzle-orm';
import { rows } from '../../../base/database.ts';
import { messageOf } from '../../../base/errors.ts';
import { inParallel } from '../../../base/in-parallel.ts';
import type { MasterContext } from '../context.ts';
import { endLogChunk } from './log-locations.ts';

const BATCH = 1_000;
const PARALLEL_MAX = 8;

/**
 * Seals the open chunks of logs that match `which`, an SQL condition on chunk `c` of file `i`. A log's open chunk is managed by its writers, which
 * may be idle for long. So if it needs a change (a replica is damaged or missing, a server is being drained, the number of replicas or a quota has
 * changed), it is sealed. Masters then manage it like all sealed chunks, and writers continue in a new chunk.
 */
export async function sealOpenLogChunks(context: MasterContext, which: SQL, reason: string): Promise<void> {
  const open = await rows<{ file: string; chunk: string }>(
    context.db,
    sql`
      select c.file, c.id as chunk from pangu.chunks c join pangu.inodes i on i.id = c.file
      where c.state = 'open' and c.primary_node is not null and ${which} limit ${BATCH}`,
  );
  await inParallel(open, PARALLEL_MAX, async ({ file, chunk }) => {
    const outcome = await endLogChunk(context, { file, chunk }).catch(messageOf);
    context.log.info({ file, chunk, reason, outcome }, 'log.ended');
  });
}
