import { sql } from 'drizzle-orm';
import { inTransaction, rows } from '../../../base/database.ts';
import { discardChunks } from '../chunks/chunks.ts';
import type { MasterContext, Reply, Request } from '../context.ts';
import { assertEpoch } from '../files/lease.ts';
import { retireReplicas } from '../random/retire.ts';
import { lockOpenRandomFile } from './random-truncate.ts';

/** Deletes chunks of a random-access file. Clients with cached locations can't read them afterwards: `retireReplicas` ensures that on the servers. */
export async function randomDiscard(
  context: MasterContext,
  { file, epoch, chunks }: Request<'randomDiscard'>,
): Promise<Reply<'randomDiscard'>> {
  const ids = sql`(select jsonb_array_elements_text(${JSON.stringify(chunks)}::jsonb))`;
  const discarded = await inTransaction(context.db, async (tx) => {
    assertEpoch(await lockOpenRandomFile(tx, file), epoch);
    const own = await rows<{ id: string }>(tx, sql`select id from pangu.chunks where file = ${file} and id in ${ids}`);
    await discardChunks(
      tx,
      own.map(({ id }) => id),
    );
    // The replicas to delete, including those of chunks that an earlier attempt of this call already deleted from the tables.
    return rows<{ chunk: string; nodes: string[] }>(
      tx,
      sql`
        select chunk, json_agg(node) as nodes from pangu.garbage g
        where chunk in ${ids} and not exists (select from pangu.chunks c where c.id = g.chunk) group by chunk`,
    );
  });
  await Promise.all(discarded.map(({ chunk, nodes }) => retireReplicas(context, chunk, nodes)));
  return {};
}
