/**
 * Quotas of directories limit the number and total size of all files below them. The size is logical, without replicas. Directories do not count.
 *
 * Triggers on `inodes` in Postgres do the counting (migration 0006). So every change is counted in its own transaction, no operation can forget it,
 * and a crash cannot cause errors. A trigger goes from the changed directory up to the root, with one lookup by key per level, and updates each quota
 * on the way. If the cluster has no quotas, it stops at once. Exceeding a limit raises an error, which rolls back the transaction. Usage may always
 * decrease, so a limit can be set below the current usage.
 *
 * A file must not be counted for one directory while a directory above it is moved. Two advisory locks prevent this:
 * - The tree lock serialises operations that move a directory, remove one with its content, or set a quota.
 * - The quota lock is shared by transactions that update usage, from before they lock a row until the commit. It is exclusive for holders of the tree
 *   lock that change which quotas apply to some inodes.
 * So moving a directory within the same quotas, or without any, only changes one row. If it moves into or out of a quota, all files in it are counted
 * under the exclusive lock; below a directory with its own quota, that usage is taken instead.
 *
 * A file counts when it is in the tree. One that is written in mode `w` counts when it appears at its path, in the same transaction in which the
 * replaced file stops counting. The size is the one reported by sync and close. At each new chunk, a writer learns whether everything written so far
 * still fits, so it cannot exceed its quota by much (`assertWithinQuota`).
 *
 * Bytes of logs and random-access files are acknowledged before masters know them. So their writers reserve space in advance, which counts
 * (reserve.ts). Bytes acknowledged before a quota was set are counted even above the limit (`SKIP_QUOTA_LIMITS`), because otherwise the file could
 * not be closed.
 */

import { sql } from 'drizzle-orm';
import { type Queryable, rows, sqlState } from '../../../base/database.ts';
import { PanguError, type Quota } from '../../contract.ts';
import type { Space } from '../../participant-contract.ts';

const OVER_QUOTA_STATE = 'PQ001';

/** EDQUOT for an error of a transaction that exceeded a quota; undefined for other errors. */
export function asQuotaError(error: unknown): PanguError | undefined {
  if (sqlState(error) !== OVER_QUOTA_STATE) return undefined;
  for (let at = error; at instanceof Error; at = at.cause) {
    const { code, detail } = at as { code?: unknown; detail?: unknown };
    if (code === OVER_QUOTA_STATE) return overQuota(JSON.parse(String(detail)), error);
  }
  return undefined;
}

interface Exceeded {
  path: string;
  limit: 'files' | 'bytes';
  max: number;
  wanted: number;
}

export function overQuota(exceeded: Exceeded, cause?: unknown): PanguError {
  const { path, limit, max, wanted } = exceeded;
  return new PanguError('EDQUOT', `the quota of ${path} is ${max} ${limit}, but this would need ${wanted}`, {
    cause,
    details: { ...exceeded },
  });
}

/** Taken by each operation that moves directories, before it resolves a path. So directories and quotas do not change until it commits. */
export async function lockTree(tx: Queryable): Promise<void> {
  await tx.execute(sql`select pg_advisory_xact_lock(7203682)`);
}

/**
 * Takes the exclusive quota lock if a move between these parent directories changes which quotas apply. Call it with the tree lock, before any row is
 * locked. `to` is null if the moved directory leaves the tree.
 */
export async function lockQuotasForMove(tx: Queryable, from: string | null, to: string | null): Promise<void> {
  await tx.execute(sql`select pangu.lock_move(${from}, ${to})`);
}

/** Join this in a statement that records bytes already acknowledged: the rest of the transaction counts them, but enforces no limit. */
export const SKIP_QUOTA_LIMITS = sql.raw(`(select set_config('pangu.acknowledged', 'on', true) as flag) acknowledged`);

/** Takes the exclusive quota lock, which blocks usage updates of other transactions. Call it with the tree lock. */
export async function lockQuotas(tx: Queryable): Promise<void> {
  await tx.execute(sql`select pg_advisory_xact_lock(7203683)`);
}

export type QuotaRow = Omit<Quota, 'path'> & { directory: string };

export const QUOTA_COLUMNS = sql.raw('q.directory, q.files_max as "filesMax", q.bytes_max as "bytesMax", q.files, q.bytes');

export async function hasByteQuotas(db: Queryable): Promise<boolean> {
  return (await rows(db, sql`select 1 from pangu.quotas where bytes_max is not null limit 1`)).length > 0;
}

/** Locks the quotas of the directories above until the transaction ends, and returns the one with the fewest remaining bytes. */
export async function lockTightestQuota(
  tx: Queryable,
  directory: string,
): Promise<{ path: string; max: number; bytes: number } | undefined> {
  if (!(await hasByteQuotas(tx))) return undefined;
  // The same locks as in transactions that update usage, in the same order.
  await tx.execute(sql`select pg_advisory_xact_lock_shared(7203683)`);
  const above = await rows<{ path: string; max: number | null; bytes: number }>(
    tx,
    sql`
      select pangu.path_of(directory) as path, bytes_max as max, bytes from pangu.quotas
      where directory = any (array(select pangu.quotas_above(${directory}))) order by directory for update`,
  );
  const limits = above.filter((quota): quota is { path: string; max: number; bytes: number } => quota.max !== null);
  return limits.sort((a, b) => a.max - a.bytes - (b.max - b.bytes))[0];
}

/**
 * Checks whether a writer may get another chunk. It has `written` bytes of a file, of which `counted` are already counted. Nothing is reserved:
 * two writers may both continue, and the second one to report its bytes then fails.
 */
export async function assertWithinQuota(
  db: Queryable,
  { directory, written, counted }: { directory: string; written: number; counted: number },
): Promise<void> {
  const more = written - counted;
  if (more <= 0) return;
  const [full] = await rows<{ path: string; max: number; wanted: number }>(
    db,
    sql`
      select pangu.path_of(q.directory) as path, q.bytes_max as max, (q.bytes + ${more}::bigint) as wanted
      from pangu.quotas_above(${directory}) as above (directory) join pangu.quotas q on q.directory = above.directory
      where q.bytes + ${more}::bigint > q.bytes_max limit 1`,
  );
  if (full) throw overQuota({ ...full, limit: 'bytes' });
}

/** What the tightest quotas on these directories, or above them, still allow. */
export async function spaceWithinQuotas(db: Queryable, paths: readonly string[]): Promise<Space> {
  const [left] = await rows<Space>(
    db,
    sql`
    select coalesce(min(bytes_max - bytes)::float8, 'infinity') as bytes, coalesce(min(files_max - files)::float8, 'infinity') as files
    from pangu.quotas, pangu.path_of(directory) as own, jsonb_array_elements_text(${JSON.stringify(paths)}::jsonb) as path
    where starts_with(path || '/', rtrim(own, '/') || '/')`,
  );
  return left!;
}
