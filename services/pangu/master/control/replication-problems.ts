import { sql } from 'drizzle-orm';
import { rows } from '../../../base/database.ts';
import type { UnderReplicatedChunk } from '../../core/pick-copy.ts';
import { SEGMENT_BYTES_DEFAULT, SPARE_SEGMENTS } from '../../core/random-journal.ts';
import { MANAGED_BY_MASTERS, REPLICA_BYTES } from '../chunks/chunks.ts';
import type { MasterContext } from '../context.ts';

/**
 * Chunks whose replicas do not match their file's replica count or rack spread. `lacking`: under-replicated (not counting dead servers), with a
 * replica to copy from, the most urgent first. `over`: more replicas than wanted on servers that are up and not draining. `crowded`: enough replicas,
 * but in fewer racks than possible.
 */
export interface ReplicationProblems {
  lacking: (UnderReplicatedChunk & { up: number })[];
  /** The total number of under-replicated chunks; `lacking` may list only some. */
  lackingChunks: number;
  lackingBytes: number;
  over: string[];
  crowded: UnderReplicatedChunk[];
}

/** Maximum number of `crowded` chunks per query. They are chosen at random, so that chunks that fit in no other rack do not block the others. */
const CROWDED_MAX = 200;
/** A server with less free space accepts no chunks of random-access files. */
const RANDOM_FREE_BYTES_MIN = SPARE_SEGMENTS * SEGMENT_BYTES_DEFAULT;

/** Skips chunks that a writer still manages (MANAGED_BY_MASTERS). In the SQL, `held` is one replica's size, `roomBytes` the space a copy needs. */
export async function findReplicationProblems({ db, chunkServers }: MasterContext, limit: number): Promise<ReplicationProblems> {
  const servers = chunkServers.list().map(({ id, rack, draining = false }) => ({ node: id, rack, draining }));
  const staying = servers.filter(({ draining }) => !draining);
  const [possible, racks] = [staying.length, new Set(staying.map(({ rack }) => rack)).size];
  const [found] = await rows<ReplicationProblems>(
    db,
    sql`
      with server as (select * from jsonb_to_recordset(${JSON.stringify(servers)}::jsonb) as s (node text, rack text, draining boolean)),
      -- A server that has registered again is not dead, even if pangu.nodes still says so.
      dead as (select id from pangu.nodes where dead_at is not null and id not in (select node from server)),
      counts as (
        select c.id, c.length, ${REPLICA_BYTES} as held, i.kind, i.replicas as wanted, i.created_at, case when i.kind = 'random' then greatest(c.length, ${RANDOM_FREE_BYTES_MIN}::bigint) else c.length end as needed_bytes,
          count(*) filter (where r.node is not null and dead.id is null)::int as counted,
          count(server.node)::int as up,
          count(*) filter (where server.node is not null and not server.draining)::int as staying,
          count(distinct server.rack)::int as racks
        from pangu.chunks c
        join pangu.inodes i on i.id = c.file and i.deleted_at is null
        left join pangu.replicas r on r.chunk = c.id
        left join server on server.node = r.node
        left join dead on dead.id = r.node
        where ${MANAGED_BY_MASTERS}
        group by c.id, i.id
      ),
      lacking as (
        select counts.*, least(wanted, ${possible}::int) - counted as missing from counts
        where counted < least(wanted, ${possible}::int) and up > 0 and length > 0
      ),
      first as (select * from lacking order by up, created_at, id limit ${limit}),
      crowded as (
        select id, length, kind, needed_bytes from counts
        where up = staying and up = wanted and length > 0 and racks < least(up, ${racks}::int) order by random() limit ${CROWDED_MAX}
      )
      select
        (select coalesce(json_agg(json_build_object('chunk', id, 'length', length, 'kind', kind, 'roomBytes', needed_bytes, 'up', up, 'nodes',
          (select json_agg(r.node) from pangu.replicas r where r.chunk = first.id)) order by up, created_at, id), '[]') from first) as lacking,
        (select count(*)::int from lacking) as "lackingChunks",
        (select coalesce(sum(held * missing), 0)::bigint from lacking) as "lackingBytes",
        (select coalesce(json_agg(id), '[]') from (select id from counts where up > wanted and staying >= wanted order by id limit ${limit}) surplus) as over,
        (select coalesce(json_agg(json_build_object('chunk', id, 'length', length, 'kind', kind, 'roomBytes', needed_bytes, 'nodes',
          (select json_agg(r.node) from pangu.replicas r where r.chunk = crowded.id))), '[]') from crowded) as crowded`,
  );
  return found!;
}
