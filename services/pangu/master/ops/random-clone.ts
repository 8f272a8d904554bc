/**
 * Clones a random-access file by copy-on-write. The clone's chunks have their own ids, on the same nodes as the source's. Chunk servers share the
 * data by hard links until the first write; the masters' tables do not record that sharing.
 * 1. Prepare: insert the rows, clone the replicas, then check that the source's lease epoch is unchanged, so that it was not written meanwhile.
 *    Replicas that could not be cloned (`lacking`) are left to repair.
 * 2. Publish: one transaction gives the file its path. Until then, the clone is a removed file whose `deleted_at` is in the future, so garbage
 *    collection deletes it after any failure. Progress in step 1 postpones that time.
 *
 * A writer that clones its own file pauses during `prepare`, and resumes if the call fails or times out. The master may then still be preparing, and
 * copy the new writes. That is why publishing is a second call: no caller learns such a clone's id, so it is never published.
 */
import { sql } from 'drizzle-orm';
import { inTransaction, type Queryable, rows } from '../../../base/database.ts';
import { faultPoint } from '../../../base/fault-points.ts';
import { newId } from '../../../base/ids.ts';
import { PanguError } from '../../contract.ts';
import { parsePath } from '../../core/path.ts';
import { FIRST_VERSION } from '../../core/random-format.ts';
import { checkFilePath } from '../../core/trash.ts';
import { pathOf } from '../access/file-access.ts';
import { discardReplicas, REPLICA_NODES } from '../chunks/chunks.ts';
import type { MasterContext, Reply, Request } from '../context.ts';
import { assertEpoch, busyError } from '../files/lease.ts';
import { REQUEST_KEEP_MS, transactOnce } from '../once.ts';
import { type ClonedChunk, cloneReplicas } from '../random/clone-replicas.ts';
import { INODE_COLUMNS, type Inode, inodeAtPath, parentOf, statOf, walkPaths } from '../tree/inodes.ts';
import { makeDirectories } from '../tree/tree.ts';

/** TTL of an unpublished clone: longer than one call to a chunk server, and than a client's attempts to publish. */
const KEEP_MS = 60_000;
const KEEP_UNTIL = sql`now() + make_interval(secs => ${KEEP_MS / 1000})`;

export async function randomClonePrepare(
  context: MasterContext,
  { file, epoch, to, parents }: Request<'randomClonePrepare'>,
  owner = '',
): Promise<Reply<'randomClonePrepare'>> {
  const { db } = context;
  const path = (await pathOf(context, { file })) ?? 'the file';
  const clone = newId('f');
  const { source, chunks } = await inTransaction(db, async (tx) => {
    const source = await readSource(tx, file, path);
    assertClonable(source, epoch, path);
    await checkTarget(tx, to, parents);
    return { source, chunks: await insertClone(tx, source, clone, owner) };
  });
  try {
    faultPoint('clone.inserted');
    const onProgress = () => renewClone(db, clone);
    const lacking = await cloneReplicas(context, { path, chunks, minReplicas: source.minReplicas, onProgress });
    faultPoint('clone.made');
    await inTransaction(db, async (tx) => {
      const now = await readSource(tx, file, path);
      assertClonable(now, epoch, path);
      if (now.epoch !== source.epoch) throw new PanguError('EBUSY', `${path} was opened for writing while it was being cloned`);
      await renewClone(tx, clone);
      await discardReplicas(tx, lacking);
      await tx.execute(sql`update pangu.chunks set length = ${source.chunkBytes} where file = ${clone}`);
      await tx.execute(sql`update pangu.inodes set state = 'closed' where id = ${clone}`);
    });
  } catch (error) {
    await discard(db, clone);
    throw error;
  }
  return { clone };
}

export async function randomClonePublish(
  { db }: MasterContext,
  { clone, to, parents }: Request<'randomClonePublish'>,
  owner = '',
): Promise<Reply<'randomClonePublish'>> {
  try {
    await transactOnce(db, `clone:${clone}`, REQUEST_KEEP_MS, async (tx) => {
      const { names } = parsePath(to);
      const parent = (await checkTarget(tx, to, parents)) ?? (await makeDirectories(tx, names.slice(0, -1), owner));
      const published = await rows(
        tx,
        sql`
          update pangu.inodes set parent = ${parent}, name = ${names.at(-1)!}, deleted_at = null
          where id = ${clone} and state = 'closed' and deleted_at > now() returning id`,
      );
      if (published.length === 0) throw expired();
      faultPoint('clone.publishing');
    });
  } catch (error) {
    await discard(db, clone);
    throw error;
  }
  const [inode] = await rows<Inode>(db, sql`select ${INODE_COLUMNS} from pangu.inodes i where i.id = ${clone}`);
  if (!inode) throw new PanguError('ENOENT', `${to} was created and removed`);
  return statOf(inode);
}

async function readSource(tx: Queryable, file: string, path: string): Promise<Inode> {
  const [inode] = await rows<Inode>(tx, sql`select ${INODE_COLUMNS} from pangu.inodes i where i.id = ${file}`);
  if (!inode || inode.deleted) throw new PanguError('ENOENT', `${path} was removed`);
  return inode;
}

/** `epoch`: the writer's epoch, if the caller is the source's writer. */
function assertClonable(source: Inode, epoch: number | undefined, path: string): void {
  if (source.type === 'directory') throw new PanguError('EISDIR', `${path} is a directory`);
  if (source.kind !== 'random') throw new PanguError('EBADF', `${path} is of kind ${source.kind}; only random files can be cloned`);
  assertEpoch(source, epoch);
  if (source.state === 'open' && epoch === undefined) throw busyError(source, path);
}

/** @returns the id of the target's directory; undefined if it must be created */
async function checkTarget(tx: Queryable, to: string, parents: boolean): Promise<string | undefined> {
  const parsed = parsePath(to);
  if (parsed.directory) throw new PanguError('EISDIR', `${to} names a directory`);
  checkFilePath(parsed.names);
  const [inodes] = await walkPaths(tx, [parsed.names]);
  if (inodeAtPath(inodes!, parsed, to)) throw new PanguError('EEXIST', `${to} exists`);
  return parents && inodes!.length < parsed.names.length ? undefined : parentOf(inodes!, parsed, to).id;
}

/** The chunks have length 0 until they exist on their servers. */
async function insertClone(tx: Queryable, source: Inode, clone: string, owner: string): Promise<ClonedChunk[]> {
  const found = await rows<Omit<ClonedChunk, 'chunk'> & { index: number; offset: number }>(
    tx,
    sql`select c.id as "from", c.index, c."offset", c.version, c.stamp, ${REPLICA_NODES} as nodes
      from pangu.chunks c where c.file = ${source.id} and c.length > 0`,
  );
  const chunks = found.map((row) => ({ ...row, chunk: newId('c') }));
  await tx.execute(sql`
    insert into pangu.inodes (id, name, type, kind, state, size, chunk_bytes, replicas, min_replicas, owner, epoch, deleted_at)
    values (${clone}, ${source.name}, 'file', 'random', 'open', ${source.size}, ${source.chunkBytes}, ${source.replicas}, ${source.minReplicas},
      ${owner}, 1, ${KEEP_UNTIL})`);
  await tx.execute(sql`
    with requested as materialized (
      select * from jsonb_to_recordset(${JSON.stringify(chunks)}::jsonb) as requested (chunk text, index int, "offset" bigint, stamp bigint, nodes jsonb)
    ), chunk as (
      insert into pangu.chunks (id, file, index, "offset", version, stamp)
      select chunk, ${clone}, index, "offset", ${FIRST_VERSION}, stamp from requested
    )
    insert into pangu.replicas (chunk, node) select chunk, node from requested cross join jsonb_array_elements_text(nodes) node`);
  return chunks;
}

async function renewClone(db: Queryable, clone: string): Promise<void> {
  const kept = await rows(
    db,
    sql`update pangu.inodes set deleted_at = ${KEEP_UNTIL} where id = ${clone} and deleted_at > now() returning id`,
  );
  if (kept.length === 0) throw expired();
}

/** Deletes a failed clone early. Best effort: otherwise it expires. */
async function discard(db: Queryable, clone: string): Promise<void> {
  await db.execute(sql`update pangu.inodes set deleted_at = to_timestamp(0) where id = ${clone} and deleted_at > now()`).catch(() => {});
}

const expired = (): PanguError => new PanguError('EIO', 'the clone was interrupted and has been discarded; try again');
