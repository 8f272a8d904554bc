import { sql } from 'drizzle-orm';
import { rows } from '../../../base/database.ts';
import { PanguError } from '../../contract.ts';
import { RANDOM_INDEXES_MAX, type RandomLocation } from '../../random-contract.ts';
import type { MasterContext, Reply, Request } from '../context.ts';
import { assertQuorum } from '../random/quorum.ts';
import { beginRandomCopy, commitRandomCopy } from '../random/random-copy.ts';
import { keepOnlyReplicas } from '../random/random-replicas.ts';
import { findRandomAccessChunk, type RandomChunkRow, toRandomLocation, withWriterStamp } from '../random/random-rows.ts';
import { stillDeadNodes } from '../replicas/dead-nodes.ts';

/**
 * Repairs a chunk of an open random-access file by adding a replica. The file's writer calls twice: without `target` to begin the copy, then with it
 * to commit (random/random-copy.ts). The reply's `place` is the chunk's new location; `row.wanted` is the file's replica count.
 */
export async function randomMend(context: MasterContext, { target, ...request }: Request<'randomMend'>): Promise<Reply<'randomMend'>> {
  const row = withWriterStamp(await chunkOfFile(context, request), request.stamp);
  // A replica on a draining server is removed when the new one is valid.
  const from = row.nodes.length >= row.wanted ? row.nodes.find((node) => context.chunkServers.get(node)?.draining) : undefined;
  if (target === undefined) {
    const begun = await beginRandomCopy(context, row, { from });
    return begun.outcome === 'begun' ? { target: begun.node } : {};
  }
  const committed = await commitRandomCopy(context, row, target, { epoch: request.epoch, from });
  return committed ? { place: toRandomLocation(context, committed) } : {};
}

/** Lists some under-replicated chunks of a file, fewest replicas first, not counting draining or dead servers. The caller repeats it after repairs. */
export async function randomShort(context: MasterContext, { file }: { file: string }): Promise<{ indexes: number[] }> {
  const { db, chunkServers } = context;
  const servers = chunkServers.list();
  const usableServers = servers.filter(({ draining }) => !draining).length;
  const dead = await stillDeadNodes(context);
  const leaving = JSON.stringify([...dead, ...servers.filter(({ draining }) => draining).map(({ id }) => id)]);
  const underReplicated = await rows<{ index: number }>(
    db,
    sql`
      select c.index from pangu.chunks c join pangu.inodes i on i.id = c.file, lateral (
        select count(*) from pangu.replicas r where r.chunk = c.id and r.node not in (select jsonb_array_elements_text(${leaving}::jsonb))
      ) staying
      where c.file = ${file} and c.length > 0 and staying.count < least(i.replicas, ${usableServers}::int)
      order by staying.count, c.index limit ${RANDOM_INDEXES_MAX}`,
  );
  return { indexes: underReplicated.map(({ index }) => index) };
}

/** Called by the writer after a replica failed: keeps only the `survivors` and raises the chunk's version, which fences the other replicas. */
export async function bumpVersion(context: MasterContext, request: Request<'bumpVersion'>): Promise<RandomLocation> {
  await chunkOfFile(context, request);
  if (request.quorum) await assertQuorum(context.db, context.chunkServers);
  let kept = await keepOnlyReplicas(context, request);
  // Also drop survivors that did not get the new version, because the writer's next write would miss them.
  while (kept.current.length < kept.row.nodes.length)
    kept = await keepOnlyReplicas(context, { ...request, version: kept.row.version, survivors: kept.current.map(({ node }) => node) });
  return toRandomLocation(context, kept.row);
}

async function chunkOfFile({ db }: MasterContext, { file, chunk }: { file: string; chunk: string }): Promise<RandomChunkRow> {
  const row = await findRandomAccessChunk(db, chunk);
  if (row?.file !== file) throw new PanguError('ENOENT', 'the chunk does not belong to this file, or was removed');
  return row;
}
