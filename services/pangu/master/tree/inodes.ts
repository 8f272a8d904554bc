/** Resolves paths to rows of the table `inodes`, which has one row for each file and directory (tables.ts explains the columns). */
import { type SQL, sql } from 'drizzle-orm';
import { type Database, type Queryable, retryConflicts, rows, TransactionConflict } from '../../../base/database.ts';
import { CHUNK_BYTES_DEFAULT, PanguError } from '../../contract.ts';
import { fileVersion } from '../../core/file-version.ts';
import { type ParsedPath, parsePath } from '../../core/path.ts';
import type { FileKind, FileState, InodeType } from '../../core/states.ts';

export interface Inode {
  id: string;
  parent: string | null;
  name: string;
  type: InodeType;
  kind: FileKind;
  state: FileState;
  size: number;
  reserved: number | null;
  chunkBytes: number;
  replicas: number;
  minReplicas: number;
  epoch: number;
  digest: string | null;
  writer: string | null;
  owner: string;
  createdAtMs: number;
  modifiedAtMs: number;
  target: string | null;
  deleted: boolean;
}

/** The columns of an `Inode`, for a table or alias `i`. */
export const INODE_COLUMNS = sql.raw(`
  i.id, i.parent, i.name, i.type, i.kind, i.state, i.size, i.reserved, i.chunk_bytes as "chunkBytes", i.replicas, i.min_replicas as "minReplicas", i.epoch, i.digest, i.writer, i.owner, i.target, i.deleted_at is not null as "deleted",
  (extract(epoch from i.created_at) * 1000)::float8 as "createdAtMs", (extract(epoch from i.modified_at) * 1000)::float8 as "modifiedAtMs"`);

/**
 * A planner hint: a condition that is always true, but which Postgres considers rare. So it expects a single row, and looks up joined rows by key.
 * Without it, a plan that was cached when a table was small would keep scanning the whole table.
 */
export function singleRowHint(textColumn: string): string {
  return `${textColumn} = ${textColumn} || ''`;
}

export function statOf(inode: Inode) {
  const { id, type, kind, size, state, chunkBytes, replicas, owner } = inode;
  const version = fileVersion(inode);
  return {
    id,
    ...(version === undefined ? {} : { version }),
    type,
    kind,
    size,
    state,
    chunkBytes,
    replicas,
    owner,
    createdAtMs: Math.round(inode.createdAtMs),
    modifiedAtMs: Math.round(inode.modifiedAtMs),
  };
}

/**
 * Resolves all paths in one statement. Returns for each path its inodes, from the root to the last one that exists. The lateral `limit 1`s make the
 * planner use one lookup by key for each name, whatever its statistics say.
 */
export async function walkPaths(db: Queryable, paths: readonly (readonly string[])[]): Promise<Inode[][]> {
  const found = await rows<Inode & { path: number; depth: number }>(
    db,
    sql`
      with recursive ${walkOf(paths)}
      select walk.path, walk.depth, ${INODE_COLUMNS}
      from walk cross join lateral (select * from pangu.inodes where inodes.id = walk.id limit 1) i
      order by walk.path, walk.depth`,
  );
  const inodes: Inode[][] = paths.map(() => []);
  for (const { path, depth: _, ...inode } of found) inodes[path]!.push(inode);
  return inodes;
}

function walkOf(paths: readonly (readonly string[])[]): SQL {
  return sql`walk (path, names, depth, id) as (
    select (ordinality - 1)::int, names, 0, 'root' from jsonb_array_elements(${JSON.stringify(paths)}::jsonb) with ordinality as paths (names)
    union all
    select walk.path, walk.names, walk.depth + 1, child.id
    from walk cross join lateral (
      select inodes.id from pangu.inodes where inodes.parent = walk.id and inodes.name = walk.names ->> walk.depth limit 1
    ) child
  )`;
}

/** The deepest inode of a path that exists: the path's own, or that of an ancestor. */
export interface LastInode<I> {
  inode: I;
  /** The number of names that were resolved. */
  depth: number;
}

/** Like `walkPaths`, but only returns the last existing inode of each path. `columns`: more columns of that inode `i`, starting with a comma. */
export async function resolveLastInodes<More extends object>(
  db: Queryable,
  paths: readonly (readonly string[])[],
  columns: SQL,
): Promise<LastInode<Inode & More>[]> {
  const found = await rows<Inode & More & { path: number; depth: number }>(
    db,
    sql`
      with recursive ${walkOf(paths)}, ends as (select distinct on (path) path, depth, id from walk order by path, depth desc)
      select ends.path, ends.depth, ${INODE_COLUMNS} ${columns}
      from ends cross join lateral (select * from pangu.inodes where inodes.id = ends.id limit 1) i`,
  );
  const ends: LastInode<Inode & More>[] = [];
  for (const { path, depth, ...inode } of found) ends[path] = { depth, inode: inode as unknown as Inode & More };
  return ends;
}

/** Returns the inode if it is that of the path itself, not of an ancestor. Errors: ENOENT, ENOTDIR. */
export function requireWholePath<I extends Inode>({ inode, depth }: LastInode<I>, parsed: ParsedPath, path: string): I {
  const complete = depth === parsed.names.length;
  if (inode.type === 'file' && (!complete || parsed.directory)) throw new PanguError('ENOTDIR', `${path} is below a file, not a directory`);
  if (!complete) throw new PanguError('ENOENT', `${path} does not exist`);
  return inode;
}

/** Resolves a path. Errors: ENOENT, ENOTDIR, EINVAL, ENAMETOOLONG. */
export async function findInode(db: Queryable, path: string): Promise<Inode> {
  const parsed = parsePath(path);
  const [inodes] = await walkPaths(db, [parsed.names]);
  const inode = inodeAtPath(inodes!, parsed, path);
  if (!inode) throw new PanguError('ENOENT', `${path} does not exist`);
  return inode;
}

/** The inode at the end of a path that was resolved with `walkPaths`; undefined if it does not exist. Throws ENOTDIR if a parent is a file. */
export function inodeAtPath<I extends Inode>(inodes: readonly I[], parsed: ParsedPath, path: string): I | undefined {
  const last = inodes.at(-1)!;
  const complete = inodes.length === parsed.names.length + 1;
  if (last.type === 'file' && (!complete || parsed.directory)) throw new PanguError('ENOTDIR', `${path} is below a file, not a directory`);
  return complete ? last : undefined;
}

/** The parent directory of the last name of a path. Errors: ENOENT, ENOTDIR; EINVAL for the root, which has no parent. */
export function parentOf(inodes: readonly Inode[], parsed: ParsedPath, path: string): Inode {
  if (parsed.names.length === 0) throw new PanguError('EINVAL', 'the root directory cannot be created, moved, replaced or removed');
  const parent = inodes[parsed.names.length - 1];
  if (parent?.type === 'directory') return parent;
  if (inodes.at(-1)!.type === 'file') throw new PanguError('ENOTDIR', `${path} is below a file, not a directory`);
  throw new PanguError('ENOENT', `the directory of ${path} does not exist`);
}

/** Changes the inode at a path with one statement, which must return a row if the inode still exists. Errors: those of `findInode`. */
export function updateInode(db: Database, path: string, statement: (inode: Inode) => SQL): Promise<void> {
  return retryConflicts(async () => {
    const changed = await rows(db, statement(await findInode(db, path)));
    if (changed.length === 0) throw new TransactionConflict(`${path} was removed`);
  });
}

/** The chunk size for a new file: the setting of the nearest ancestor directory that has one. */
export function inheritedChunkBytes(ancestors: readonly Inode[]): number {
  return ancestors.findLast(({ type, chunkBytes }) => type === 'directory' && chunkBytes > 0)?.chunkBytes ?? CHUNK_BYTES_DEFAULT;
}
