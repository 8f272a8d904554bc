import { sql } from 'drizzle-orm';
import { retryConflicts, rows } from '../../../base/database.ts';
import { PanguError } from '../../contract.ts';
import { type ParsedPath, parsePath } from '../../core/path.ts';
import { checkFilePath } from '../../core/trash.ts';
import { findAllocation, placeChunk } from '../chunks/chunks.ts';
import type { MasterContext, Request } from '../context.ts';
import { type CreateReply, insertFiles, newFile, toCreateReply } from '../files/new-file.ts';
import { inheritedChunkBytes, inodeAtPath, parentOf, walkPaths } from '../tree/inodes.ts';
import { makeDirectories } from '../tree/tree.ts';

/**
 * Creates a file. Mode `wx` creates it at its path; the unique key (parent, name) decides which of several callers succeeds. Mode `w` creates a
 * hidden file, which `commit` moves to its path. The caller chooses the id, so that a repeated call finds the existing file. One statement checks the
 * path, and one inserts file, chunk and replicas. Concurrent requests are combined (batch-operations.ts).
 */
export async function create(context: MasterContext, request: Request<'create'>, owner = ''): Promise<CreateReply> {
  const { path } = request;
  const parsed = parsePath(path);
  if (parsed.directory) throw new PanguError('EISDIR', `${path} names a directory`);
  checkFilePath(parsed.names);
  const created = await context.batched?.create.add({ request, parsed, owner });
  return created ?? createAlone(context, request, parsed, owner);
}

async function createAlone(context: MasterContext, request: Request<'create'>, parsed: ParsedPath, owner: string): Promise<CreateReply> {
  const { db } = context;
  const { file, path, mode } = request;
  return retryConflicts(async () => {
    let [inodes] = await walkPaths(db, [parsed.names]);
    const existing = inodeAtPath(inodes!, parsed, path);
    if (existing?.id === file) return findCreated(context, file);
    if (existing?.type === 'directory' && mode === 'w') throw new PanguError('EISDIR', `${path} is a directory`);
    if (existing && mode === 'wx') throw new PanguError('EEXIST', `${path} exists`);
    if (request.parents && inodes!.length < parsed.names.length) {
      await makeDirectories(db, parsed.names.slice(0, -1), owner);
      [inodes] = await walkPaths(db, [parsed.names]);
    }
    const parent = parentOf(inodes!, parsed, path);

    const chunkBytes = request.chunkBytes ?? inheritedChunkBytes(inodes!);
    const at = { parent: parent.id, name: parsed.names.at(-1)!, chunkBytes, owner };
    const wanted = newFile(request, at, placeChunk(context, { ...request, chunkBytes }));
    // If another caller has just created a file with this name, this is a conflict, and the transaction is repeated.
    const made = await insertFiles(db, [wanted], sql`on conflict (id) do nothing`);
    return made.has(file) ? toCreateReply(context, wanted) : findCreated(context, file);
  });
}

/** Returns the file that an earlier attempt created. */
async function findCreated(context: MasterContext, file: string): Promise<CreateReply> {
  const [inode] = await rows<{ epoch: number; chunkBytes: number }>(
    context.db,
    sql`select epoch, chunk_bytes as "chunkBytes" from pangu.inodes where id = ${file}`,
  );
  const allocation = await findAllocation(context, file, 0);
  return inode && allocation ? { ...allocation, ...inode } : throwRemoved(file);
}

function throwRemoved(file: string): never {
  throw new PanguError('ENOENT', `file ${file} was created and removed`);
}
