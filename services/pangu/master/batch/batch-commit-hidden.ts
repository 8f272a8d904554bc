import { sql } from 'drizzle-orm';
import { type Database, type Queryable, rows, TransactionConflict } from '../../../base/database.ts';
import { parsePath } from '../../core/path.ts';
import { INODE_COLUMNS, type Inode, singleRowHint, walkPaths } from '../tree/inodes.ts';
import type { CloseRequest } from './batch-close.ts';

interface HiddenFile {
  readonly id: string;
  readonly chunk: string;
  readonly length: number;
  readonly digest: string | null;
  readonly target: string;
}

interface ResolvedFile extends HiddenFile {
  readonly parent: string;
  readonly name: string;
  /** The existing file that is replaced. */
  readonly old: Inode | undefined;
}

/**
 * A file written in mode `w` is hidden until it is committed. This commits a batch of small hidden files in one transaction: closes them and moves
 * them to their paths (`target`), replacing existing files. Rows are locked in a fixed order, and `singleRowHint` makes Postgres look them up by key.
 * A file's result is undefined if its writer has lost the lease, or if its target is a directory, lacks a parent, or is taken by another file of the
 * batch. A concurrent change fails the whole batch, and each file is then committed separately.
 */
export function commitHiddenInBatch(db: Database, requests: readonly CloseRequest[]): Promise<(Inode | undefined)[]> {
  return db.transaction(async (tx) => {
    const resolved = await resolveTargets(tx, await lockHidden(tx, requests));
    if (resolved.length === 0) return requests.map(() => undefined);
    await removeReplaced(tx, resolved);
    const committed = await moveToTargets(tx, resolved);
    if (committed.length !== resolved.length) throw new TransactionConflict("a chunk does not match the writer's request");
    const found = new Map(committed.map((inode) => [inode.id, inode]));
    return requests.map(({ file }) => found.get(file));
  });
}

/** Locks and returns the requested files that are hidden, open, and still belong to their writer. */
function lockHidden(tx: Queryable, requests: readonly CloseRequest[]): Promise<HiddenFile[]> {
  return rows<HiddenFile>(
    tx,
    sql`
      with requested as materialized (
        select * from jsonb_to_recordset(${JSON.stringify(requests)}::jsonb) as requested (file text, epoch bigint, chunk text, length bigint, digest text)
        where ${sql.raw(singleRowHint('file'))} order by file
      )
      select i.id, i.target, requested.chunk, requested.length, requested.digest from requested cross join lateral (
        select i.id, i.target from pangu.inodes i
        where i.id = requested.file and i.type = 'file' and i.kind = 'append' and i.state = 'open' and i.deleted_at is null and i.target is not null
          and i.epoch = requested.epoch and i.chunk_bytes >= requested.length
        limit 1 for update
      ) i`,
  );
}

/** Resolves the target path of each file. If several files have the same target, only the first is kept; the others are committed later. */
async function resolveTargets(tx: Queryable, hidden: readonly HiddenFile[]): Promise<ResolvedFile[]> {
  if (hidden.length === 0) return [];
  const walked = await walkPaths(
    tx,
    hidden.map(({ target }) => parsePath(target).names),
  );
  const taken = new Set<string>();
  return hidden.flatMap((file, i) => {
    const { names } = parsePath(file.target);
    const [parent, old] = [walked[i]![names.length - 1], walked[i]![names.length]];
    const name = names.at(-1)!;
    if (parent?.type !== 'directory' || (old && old.type !== 'file') || taken.has(`${parent.id}/${name}`)) return [];
    taken.add(`${parent.id}/${name}`);
    return [{ ...file, parent: parent.id, name, old }];
  });
}

async function removeReplaced(tx: Queryable, resolved: readonly ResolvedFile[]): Promise<void> {
  const old = resolved.flatMap(({ old, parent, name }) => (old ? [{ id: old.id, parent, name }] : []));
  if (old.length === 0) return;
  const removed = await rows(
    tx,
    sql`
      with old as materialized (
        select * from jsonb_to_recordset(${JSON.stringify(old)}::jsonb) as old (id text, parent text, name text)
        where ${sql.raw(singleRowHint('id'))} order by id
      ), locked as materialized (
        select i.row_id from old cross join lateral (
          select i.ctid as row_id from pangu.inodes i where i.id = old.id and i.parent = old.parent and i.name = old.name limit 1 for update
        ) i
      )
      update pangu.inodes i set parent = null, deleted_at = now() from locked where i.ctid = locked.row_id returning i.id`,
  );
  if (removed.length !== old.length) throw new TransactionConflict('a file to be replaced was moved');
}

function moveToTargets(tx: Queryable, resolved: readonly ResolvedFile[]): Promise<Inode[]> {
  const wanted = resolved.map(({ id, chunk, length, digest, parent, name }) => ({ file: id, chunk, length, digest, parent, name }));
  return rows<Inode>(
    tx,
    sql`
      with wanted as materialized (
        select * from jsonb_to_recordset(${JSON.stringify(wanted)}::jsonb) as wanted (file text, chunk text, length bigint, digest text, parent text, name text)
        where ${sql.raw(singleRowHint('file'))} order by parent, name collate "C"
      ), chunk as (
        update pangu.chunks c set "offset" = 0, length = wanted.length, state = 'sealed' from wanted
        where c.id = wanted.chunk and c.file = wanted.file and c.state = 'open' and c.length <= wanted.length
          and not exists (select 1 from pangu.chunks other where other.file = wanted.file and other.id <> c.id)
        returning wanted.file, wanted.length, wanted.digest, wanted.parent, wanted.name
      ), file as materialized (
        select chunk.*, i.row_id from chunk cross join lateral (select i.ctid as row_id from pangu.inodes i where i.id = chunk.file limit 1) i
      )
      update pangu.inodes i
      set state = 'closed', writer = null, recovery_until = null, size = file.length, digest = file.digest, modified_at = now(),
        parent = file.parent, name = file.name, target = null
      from file where i.ctid = file.row_id
      returning ${INODE_COLUMNS}`,
  );
}
