import { sql } from 'drizzle-orm';
import { inTransaction, rows } from '../../../base/database.ts';
import type { MasterContext, Request } from '../context.ts';
import { assertEpoch, removedError } from '../files/lease.ts';
import { recordStamps } from '../random/random-rows.ts';
import { INODE_COLUMNS, type Inode, statOf } from '../tree/inodes.ts';
import { SKIP_QUOTA_LIMITS } from '../tree/quotas.ts';
import { clearTarget } from './commit.ts';

const LENGTH_MAX = sql.raw(`
  case when exists (select from pangu.quotas) and i.state = 'open' and exists (
    select from pangu.quotas_above(i.parent) as above (directory) join pangu.quotas q on q.directory = above.directory where q.bytes_max is not null
  ) then greatest(i.size, i.reserved) end`);

/**
 * Records a random-access file's size and each chunk's stamp (last write sequence number). The size only grows here, so a delayed call changes
 * nothing. With `grow`, the writer asks before it writes the bytes, so a quota may refuse them. Under a byte quota, the reply has the size up to
 * which the writer may extend the file without asking (`lengthMax`). With `close`, the file is closed, and a new one appears at its `target` path.
 */
export async function randomCommit(
  { db }: MasterContext,
  { file, epoch, size, close, grow = false, stamps = [] }: Request<'randomCommit'>,
) {
  return inTransaction(db, async (tx) => {
    const [inode] = await rows<Inode>(
      tx,
      sql`select ${INODE_COLUMNS} from pangu.inodes i where i.id = ${file} and i.kind = 'random' for update`,
    );
    if (!inode || inode.deleted) throw removedError(file);
    assertEpoch(inode, epoch);
    if (inode.state === 'closed') return statOf(inode);
    await recordStamps(tx, file, stamps);
    const destination = close && inode.target ? await clearTarget(tx, inode.target) : undefined;
    const moved = destination ? sql`, parent = ${destination.parent}, name = ${destination.name}, target = null` : sql``;
    const closed = close ? sql`, state = 'closed', writer = null, reserved = null` : sql``;
    // Bytes that are already written bypass the quota. But a file that only now appears at its path is checked with its whole size.
    const quotaBypass = grow || destination ? sql`` : sql`from ${SKIP_QUOTA_LIMITS}`;
    const [changed] = await rows<Inode & { lengthMax: number | null }>(
      tx,
      sql`
        update pangu.inodes i set size = greatest(size, ${size}::bigint), modified_at = now() ${closed} ${moved}
        ${quotaBypass} where i.id = ${file} returning ${INODE_COLUMNS}, ${LENGTH_MAX} as "lengthMax"`,
    );
    const { lengthMax } = changed!;
    return { ...statOf(changed!), ...(lengthMax === null ? {} : { lengthMax }) };
  });
}
