import { sql } from 'drizzle-orm';
import { inTransaction, retryConflicts } from '../../../base/database.ts';
import { PanguError } from '../../contract.ts';
import { parsePath } from '../../core/path.ts';
import { checkFilePath } from '../../core/trash.ts';
import type { LogLocation } from '../../log-contract.ts';
import type { MasterContext, Request } from '../context.ts';
import { addLogChunk, lockLog, openChunkOf, placeLogChunk, toLogChunkLocation } from '../logs/log-locations.ts';
import { inheritedChunkBytes, inodeAtPath, parentOf, walkPaths } from '../tree/inodes.ts';
import { makeDirectories } from '../tree/tree.ts';

/** Opens a log file for appending records, creating it if needed. If callers race, the unique key (parent, name) lets only one create it. */
export async function openLog(context: MasterContext, request: Request<'openLog'>, owner = ''): Promise<LogLocation> {
  const { db } = context;
  const { path, file, replicas, minReplicas, parents } = request;
  const parsed = parsePath(path);
  if (parsed.directory) throw new PanguError('EISDIR', `${path} names a directory`);
  checkFilePath(parsed.names);
  return retryConflicts(async () => {
    let [inodes] = await walkPaths(db, [parsed.names]);
    const existing = inodeAtPath(inodes!, parsed, path);
    if (existing?.type === 'directory') throw new PanguError('EISDIR', `${path} is a directory`);
    if (existing && existing.kind !== 'log') throw new PanguError('EBADF', `${path} is a file of kind ${existing.kind}`);
    if (existing) return locateLog(context, existing.id);
    if (parents && inodes!.length < parsed.names.length) {
      await makeDirectories(db, parsed.names.slice(0, -1), owner);
      [inodes] = await walkPaths(db, [parsed.names]);
    }
    const parent = parentOf(inodes!, parsed, path);
    const chunkBytes = request.chunkBytes ?? inheritedChunkBytes(inodes!);
    await db.execute(sql`
      insert into pangu.inodes (id, parent, name, type, kind, state, chunk_bytes, replicas, min_replicas, owner, epoch)
      values (${file}, ${parent.id}, ${parsed.names.at(-1)!}, 'file', 'log', 'closed', ${chunkBytes}, ${replicas}, ${minReplicas}, ${owner}, 1)
      on conflict (id) do nothing`);
    return locateLog(context, file);
  });
}

/** Returns where records are appended now: the log's open chunk, or a new one with space for `bytes`. Errors: EDQUOT. */
export function locateLog(context: MasterContext, file: string, bytes = 0, exclude: readonly string[] = []): Promise<LogLocation> {
  return inTransaction(context.db, async (tx) => {
    const inode = await lockLog(tx, file);
    const chunk = (await openChunkOf(tx, file)) ?? (await addLogChunk(tx, inode, placeLogChunk(context, inode, exclude), bytes));
    return { file, chunkBytes: inode.chunkBytes, ...toLogChunkLocation(context, chunk) };
  });
}
