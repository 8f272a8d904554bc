import { sql } from 'drizzle-orm';
import { rows } from '../../../base/database.ts';
import type { Usage } from '../../namespace-contract.ts';
import { REPLICA_BYTES } from '../chunks/chunks.ts';
import type { MasterContext } from '../context.ts';
import { findInode } from '../tree/inodes.ts';

/**
 * Counts everything at and below a path in one statement, so the result is consistent. Stored bytes include all replicas known to the masters. It
 * reads a row for each inode, chunk and replica. For a directory that is queried often, set a quota instead, which tracks its usage.
 */
export async function usage({ db }: MasterContext, { path }: { path: string }): Promise<Usage> {
  const { id } = await findInode(db, path);
  const [used] = await rows<Usage>(
    db,
    sql`
      with recursive below (id, type, size) as (
        select id, type, size from pangu.inodes where id = ${id}
        union all
        select child.id, child.type, child.size
        from below cross join lateral (select i.id, i.type, i.size from pangu.inodes i where i.parent = below.id offset 0) child
        where below.type = 'directory'
      )
      select
        count(*) filter (where type = 'file') as files,
        count(*) filter (where type = 'directory') as directories,
        coalesce(sum(size), 0)::bigint as "logicalBytes",
        coalesce(sum(stored.bytes), 0)::bigint as "storedBytes"
      from below left join lateral (
        select sum(${REPLICA_BYTES} * (select count(*) from pangu.replicas r where r.chunk = c.id)) as bytes
        from pangu.inodes i join pangu.chunks c on c.file = i.id where i.id = below.id offset 0
      ) stored on below.type = 'file'`,
  );
  return used!;
}
