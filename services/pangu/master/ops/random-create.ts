import { sql } from 'drizzle-orm';
import { retryConflicts, rows } from '../../../base/database.ts';
import { PanguError } from '../../contract.ts';
import { parsePath } from '../../core/path.ts';
import { checkFilePath } from '../../core/trash.ts';
import type { RandomOpened } from '../../random-contract.ts';
import type { MasterContext, Request } from '../context.ts';
import { inheritedChunkBytes, inodeAtPath, parentOf, walkPaths } from '../tree/inodes.ts';
import { makeDirectories } from '../tree/tree.ts';

/**
 * Creates a random-access file, like `create` but without a chunk: chunks are created by the first write to them. With mode `wx` it appears at once.
 * With `w` it may replace another file, so it stays hidden, without a parent, until it moves to its `target` path.
 */
export async function randomCreate({ db }: MasterContext, request: Request<'randomCreate'>, owner = ''): Promise<RandomOpened> {
  const { file, path, mode, replicas, minReplicas, writer = null } = request;
  const parsed = parsePath(path);
  if (parsed.directory) throw new PanguError('EISDIR', `${path} names a directory`);
  checkFilePath(parsed.names);
  return retryConflicts(async () => {
    let [inodes] = await walkPaths(db, [parsed.names]);
    const existing = inodeAtPath(inodes!, parsed, path);
    if (existing && existing.id !== file) {
      if (existing.type === 'directory' && mode === 'w') throw new PanguError('EISDIR', `${path} is a directory`);
      if (mode === 'wx') throw new PanguError('EEXIST', `${path} exists`);
    }
    if (request.parents && inodes!.length < parsed.names.length) {
      await makeDirectories(db, parsed.names.slice(0, -1), owner);
      [inodes] = await walkPaths(db, [parsed.names]);
    }
    const parent = parentOf(inodes!, parsed, path);
    const chunkBytes = request.chunkBytes ?? inheritedChunkBytes(inodes!);
    const location = mode === 'wx' ? { parent: parent.id, target: null } : { parent: null, target: path };
    // A repeated call finds the existing file, because the caller chose the id.
    await db.execute(sql`
      insert into pangu.inodes (id, parent, name, type, kind, state, chunk_bytes, replicas, min_replicas, target, owner, writer, epoch)
      values (${file}, ${location.parent}, ${parsed.names.at(-1)!}, 'file', 'random', 'open', ${chunkBytes}, ${replicas}, ${minReplicas}, ${location.target}, ${owner},
        ${writer}, 1)
      on conflict (id) do nothing`);
    const [made] = await rows<RandomOpened>(
      db,
      sql`
        select id as file, epoch, size, chunk_bytes as "chunkBytes", min_replicas as "minReplicas" from pangu.inodes
        where id = ${file} and deleted_at is null`,
    );
    if (!made) throw new PanguError('ENOENT', `file ${file} was created and removed`);
    return made;
  });
}
