import { sql } from 'drizzle-orm';
import { inTransaction, type Queryable, rows } from '../../../base/database.ts';
import { newId } from '../../../base/ids.ts';
import { PanguError } from '../../contract.ts';
import { endOf, gapsOf, restorePaths } from '../../core/adoption.ts';
import { formatPath, parsePath } from '../../core/path.ts';
import { checkFilePath } from '../../core/trash.ts';
import type { MasterContext, Request } from '../context.ts';
import { adoptedIds } from '../restore/adopted-ids.ts';
import { walkPaths } from '../tree/inodes.ts';
import { makeDirectories } from '../tree/tree.ts';

interface ChunkRow {
  id: string;
  offset: number;
  length: number;
  /** Empty: no node has these bytes, and reading them fails. */
  nodes: readonly string[];
}

/** Recovers a lost file: creates its rows from chunks that are on the disks but unknown to the database (adopt-contract.ts). */
export async function adoptFile({ db }: MasterContext, request: Request<'adoptFile'>, owner = ''): Promise<{ path: string }> {
  const { chunks, partial, chunkBytes } = request;
  checkChunks(request);
  const missing = gapsOf(chunks, request.size).flatMap((gap) => splitGap(gap, chunkBytes));
  if (missing.length > 0 && !partial) throw new PanguError('EINVAL', `${request.path ?? chunks[0]!.chunk} has gaps`);
  const found: ChunkRow[] = chunks.map(({ chunk: id, ...rest }) => ({ id, ...rest }));
  const all = [...found, ...missing.map((gap) => ({ id: newId('c'), ...gap, nodes: [] }))].sort((a, b) => a.offset - b.offset);
  return inTransaction(db, async (tx) => {
    const existingPath = await pathOfAdopted(
      tx,
      chunks.map(({ chunk }) => chunk),
    );
    if (existingPath !== undefined) return { path: existingPath };
    const id = await freeId(tx, request.file);
    const names = await choosePath(tx, request, id, owner);
    const parent = await makeDirectories(tx, names.slice(0, -1), owner);
    await insertFile(tx, request, { id, parent, name: names.at(-1)!, owner, size: endOf(all) });
    await insertChunks(tx, id, all);
    return { path: formatPath(names) };
  });
}

function checkChunks({ chunks, chunkBytes }: Request<'adoptFile'>): void {
  let end = 0;
  for (const { chunk, offset, length } of chunks) {
    if (offset < end) throw new PanguError('EINVAL', `chunk ${chunk} overlaps the previous chunk`);
    if (length > chunkBytes) throw new PanguError('EINVAL', `chunk ${chunk} is longer than ${chunkBytes} bytes`);
    end = offset + length;
  }
}

/** Splits a gap so that no chunk is longer than the file allows. */
function splitGap({ offset, length }: { offset: number; length: number }, chunkBytes: number): { offset: number; length: number }[] {
  return Array.from({ length: Math.ceil(length / chunkBytes) }, (_, i) => {
    const at = i * chunkBytes;
    return { offset: offset + at, length: Math.min(chunkBytes, length - at) };
  });
}

/** The path of the file that already has these chunks; undefined if none has a row. Errors: EINVAL (only some have, or in several files). */
async function pathOfAdopted(tx: Queryable, chunks: readonly string[]): Promise<string | undefined> {
  const ids = sql`(select jsonb_array_elements_text(${JSON.stringify(chunks)}::jsonb))`;
  const known = await rows<{ file: string; count: number; path: string }>(
    tx,
    sql`
      select file, count(*)::int as count, pangu.path_of(file) as path from pangu.chunks where id in ${ids} group by file`,
  );
  if (known.length === 0) {
    const [removed] = await rows<{ chunk: string }>(tx, sql`select chunk from pangu.garbage where chunk in ${ids} limit 1`);
    if (removed) throw new PanguError('EINVAL', `chunk ${removed.chunk} was removed`);
    return undefined;
  }
  if (known.length > 1 || known[0]!.count < chunks.length) throw new PanguError('EINVAL', 'some of the chunks are already in the tables');
  return known[0]!.path;
}

async function freeId(tx: Queryable, file: string | undefined): Promise<string> {
  if (file === undefined) return newId('f');
  const ids = adoptedIds(file);
  const taken = await rows<{ id: string }>(
    tx,
    sql`select id from pangu.inodes where id in (select jsonb_array_elements_text(${JSON.stringify(ids)}::jsonb))`,
  );
  return ids.find((id) => !taken.some((inode) => inode.id === id)) ?? newId('f');
}

async function choosePath(tx: Queryable, request: Request<'adoptFile'>, file: string, owner: string): Promise<string[]> {
  const into = parsePath(request.into).names;
  await makeDirectories(tx, into, owner);
  const id = request.path === undefined ? request.chunks[0]!.chunk : file;
  const candidates = restorePaths(into, { id, path: request.path, isPathCut: request.isPathCut, madeAtMs: request.createdAtMs });
  const walked = await walkPaths(tx, candidates);
  const free = candidates.find((names, i) => {
    const found = walked[i]!;
    return found.length <= names.length && found.at(-1)!.type === 'directory';
  });
  if (!free) throw new PanguError('EEXIST', `${formatPath(candidates.at(-1)!)} exists`);
  checkFilePath(free);
  return free;
}

async function insertFile(
  tx: Queryable,
  { kind, chunkBytes, replicas, createdAtMs, modifiedAtMs }: Request<'adoptFile'>,
  { id, parent, name, owner, size }: { id: string; parent: string; name: string; owner: string; size: number },
): Promise<void> {
  const time = (ms: number) => sql`to_timestamp(${ms / 1000}::float8)`;
  await tx.execute(sql`
    insert into pangu.inodes (id, parent, name, type, kind, state, size, chunk_bytes, replicas, owner, epoch, created_at, modified_at)
    values (${id}, ${parent}, ${name}, 'file', ${kind}, 'closed', ${size}, ${chunkBytes}, ${replicas}, ${owner}, 1, ${time(createdAtMs)}, ${time(modifiedAtMs)})`);
}

async function insertChunks(tx: Queryable, file: string, chunks: readonly ChunkRow[]): Promise<void> {
  const chunksJson = JSON.stringify(chunks.map((chunk, index) => ({ ...chunk, index })));
  await tx.execute(sql`
    with requested as materialized (
      select * from jsonb_to_recordset(${chunksJson}::jsonb) as requested (id text, index int, "offset" bigint, length bigint, nodes jsonb)
    ), chunk as (
      insert into pangu.chunks (id, file, index, "offset", length, state)
      select id, ${file}, index, "offset", length, 'sealed' from requested order by index returning id
    )
    insert into pangu.replicas (chunk, node)
    select chunk.id, node from chunk join requested on requested.id = chunk.id cross join jsonb_array_elements_text(requested.nodes) node`);
}
