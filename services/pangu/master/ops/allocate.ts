import { sql } from 'drizzle-orm';
import { rows } from '../../../base/database.ts';
import { PanguError } from '../../contract.ts';
import type { Allocation } from '../../master-contract.ts';
import { findAllocation, placeChunk, toReplica } from '../chunks/chunks.ts';
import type { MasterContext, Request } from '../context.ts';
import { assertEpoch, removedError } from '../files/lease.ts';
import { assertWithinQuota } from '../tree/quotas.ts';
import { quotaPositionOf } from '../tree/reserve.ts';

/** Adds a chunk to an open file and chooses its nodes; idempotent by `index`. `written`, the file's size so far, is checked against quotas. */
export async function allocate(context: MasterContext, request: Request<'allocate'>): Promise<Allocation> {
  const { file, index, preferNode, exclude, epoch, offset = 0 } = request;
  const [inode] = await rows<{
    chunkBytes: number;
    replicas: number;
    minReplicas: number;
    epoch: number;
    parent: string | null;
    target: string | null;
    size: number;
  }>(
    context.db,
    sql`
      select chunk_bytes as "chunkBytes", replicas, min_replicas as "minReplicas", epoch, parent, target, size from pangu.inodes
      where id = ${file} and type = 'file' and deleted_at is null`,
  );
  if (!inode) throw removedError(file);
  assertEpoch(inode, epoch);
  if (request.written !== undefined) {
    const location = await quotaPositionOf(context.db, inode);
    if (location) await assertWithinQuota(context.db, { ...location, written: request.written });
  }
  const { chunk, nodes } = placeChunk(context, { ...inode, preferNode, exclude });
  // Lock the inode in share mode, so that no chunk is added to a file that is being closed. `epoch` fences a former writer.
  const inserted = await rows(
    context.db,
    sql`
      with file as (
        select id from pangu.inodes where id = ${file} and state = 'open' and deleted_at is null and epoch = ${epoch ?? inode.epoch} for share
      ), chunk as (
        insert into pangu.chunks (id, file, index, "offset") select ${chunk}, id, ${index}, ${offset} from file on conflict (file, index) do nothing returning id
      )
      insert into pangu.replicas (chunk, node)
      select chunk.id, node from chunk cross join jsonb_array_elements_text(${JSON.stringify(nodes)}::jsonb) node
      returning node`,
  );
  if (inserted.length > 0) return { chunk, index, replicas: nodes.map((node) => toReplica(context, node)) };
  const [current] = await rows<{ epoch: number }>(context.db, sql`select epoch from pangu.inodes where id = ${file}`);
  if (current) assertEpoch(current, epoch ?? inode.epoch);
  const existing = await findAllocation(context, file, index);
  if (!existing) throw new PanguError('EBADF', 'the file is closed');
  return existing;
}
