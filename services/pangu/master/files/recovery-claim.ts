import { sql } from 'drizzle-orm';
import { inTransaction, type Queryable, rows } from '../../../base/database.ts';
import { ignoreCodes } from '../../../base/errors.ts';
import type { FileKind } from '../../core/states.ts';
import type { MasterContext } from '../context.ts';
import { INODE_COLUMNS, type Inode } from '../tree/inodes.ts';
import { NO_WRITER } from './lease.ts';

/**
 * Coordinates masters that recover a file after its writer has failed. One master claims the file by raising its epoch (the lease's fencing number),
 * does the work, and records the result if the epoch is unchanged. Nothing is recovered if the file's lease or state has changed meanwhile (`moved`),
 * if another master has the claim (`underway`), or if too few chunk servers answered (`missing`).
 */
export type RecoveryOutcome = 'closed' | 'removed' | 'moved' | 'underway' | 'missing';

/** The writer or epoch that the caller expects the file to have. If it has changed, there is nothing to do (outcome `moved`). */
export interface ExpectedLease {
  writer?: string | null;
  epoch?: number;
}

export interface RecoveryOptions {
  /** Take over even if another recovery is in progress. */
  force?: boolean;
}

export interface ClaimedFile {
  id: string;
  epoch: number;
  chunkBytes: number;
  size: number;
  minReplicas: number;
}

/** Claims the file; the new epoch fences the old writer and earlier recoveries. A file that only appears at close (`target`) is removed. */
export function claimFile(
  { db }: MasterContext,
  { file, kind, was, force, claimMs }: { file: string; kind: FileKind; was: ExpectedLease; force: boolean; claimMs: number },
): Promise<ClaimedFile | RecoveryOutcome> {
  return inTransaction(db, async (tx) => {
    const [inode] = await rows<Inode & { claimed: boolean }>(
      tx,
      sql`
        select ${INODE_COLUMNS}, coalesce(i.recovery_until > now(), false) as claimed
        from pangu.inodes i where i.id = ${file} and i.type = 'file' for update`,
    );
    // A recovery must not touch chunks of files of another kind.
    if (!inode || inode.deleted || inode.state === 'closed' || inode.kind !== kind) return 'moved';
    if (was.writer !== undefined && inode.writer !== was.writer) return 'moved';
    if (was.epoch !== undefined && inode.epoch !== was.epoch) return 'moved';
    if (inode.claimed && !force) return 'underway';
    if (inode.target !== null) {
      await tx.execute(sql`
        update pangu.inodes set parent = null, target = null, deleted_at = to_timestamp(0), epoch = epoch + 1, writer = null where id = ${file}`);
      return 'removed';
    }
    await tx.execute(sql`
      update pangu.inodes set epoch = epoch + 1, writer = ${NO_WRITER}, recovery_until = now() + make_interval(secs => ${claimMs / 1000})
      where id = ${file}`);
    return { id: file, epoch: inode.epoch + 1, chunkBytes: inode.chunkBytes, size: inode.size, minReplicas: inode.minReplicas };
  });
}

/** Releases the claim if the recovery is not possible yet, so that the next attempt need not wait until it expires. */
export async function releaseClaim({ db }: MasterContext, { id, epoch }: ClaimedFile): Promise<void> {
  await db.execute(sql`update pangu.inodes set recovery_until = null where id = ${id} and epoch = ${epoch}`);
}

/** Records the result of the recovery in one transaction, if the claim is still valid. */
export function recordIfStillClaimed(
  { db }: MasterContext,
  { id, epoch }: ClaimedFile,
  record: (tx: Queryable, inode: Inode) => Promise<void>,
): Promise<RecoveryOutcome> {
  return inTransaction(db, async (tx) => {
    const [inode] = await rows<Inode>(tx, sql`select ${INODE_COLUMNS} from pangu.inodes i where i.id = ${id} for update`);
    if (!inode || inode.deleted || inode.epoch !== epoch || inode.state === 'closed') return 'moved';
    await record(tx, inode);
    return 'closed';
  });
}

/** Returns true if the file's writer has failed, so that the file may be recovered. A file without a lease can always be recovered. */
export async function isAbandoned({ writers }: MasterContext, { writer }: { writer: string | null }): Promise<boolean> {
  if (writer === null || writer === NO_WRITER) return true;
  return (await writers?.isGone(writer).catch(ignoreCodes('Unavailable', 'DeadlineExceeded'))) ?? false;
}
