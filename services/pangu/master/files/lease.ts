/**
 * The writer's lease of a file, which ensures that there is only one writer at a time.
 *
 * A writing client has an ephemeral entry in Nuwa, which exists as long as its session. The file's row has the id of this entry (`writer`) and a
 * fencing token that increases with each new writer and each recovery (`epoch`). A writer sends its epoch with every request to a master, which
 * answers ESTALE if the row has another epoch in the request's transaction. So clocks do not matter: a writer that was suspended for an hour can
 * continue unless its lease was taken over. After a takeover, chunk servers refuse the old writer's late writes too, because the chunks were sealed
 * before another writer could start (recover-file.ts).
 */
import { sql } from 'drizzle-orm';
import { type Queryable, rows } from '../../../base/database.ts';
import { PanguError } from '../../contract.ts';
import type { Inode } from '../tree/inodes.ts';

export interface Writers {
  /** Whether the writer's session has ended. True only if Nuwa has just confirmed it. Throws if Nuwa cannot be reached. */
  isGone(writer: string): Promise<boolean>;
}

/**
 * Replaces `writer` in a file's row when its recovery starts. A client that lost its session soon reappears in Nuwa under its old id, but no longer
 * writes the file. If the row kept that id, the writer would seem alive, and an incomplete recovery would never be repeated.
 */
export const NO_WRITER = 'nobody';

/** Refuses a writer that has lost its lease. Call it with the inode's row locked. Errors: ESTALE. */
export function assertEpoch(inode: { epoch: number }, epoch: number | undefined): void {
  if (epoch === undefined || inode.epoch === epoch) return;
  throw new PanguError('ESTALE', `the writer with epoch ${epoch} has lost the file, which now has epoch ${inode.epoch}`);
}

/** The error for a writer whose file was removed. `details.file` shows that the file itself is missing, not a directory above it. */
export function removedError(file: string): PanguError {
  return new PanguError('ENOENT', 'the file was removed while it was being written', { details: { file } });
}

/** Gives a closed file to a writer, and returns its epoch. Call it in a transaction that has locked the file's row. */
export async function takeLease(tx: Queryable, inode: Inode, writer: string | undefined): Promise<number> {
  const [row] = await rows<{ epoch: number }>(
    tx,
    sql`
      update pangu.inodes set state = 'open', epoch = epoch + 1, writer = ${writer ?? null}, recovery_until = null
      where id = ${inode.id} returning epoch`,
  );
  return row!.epoch;
}

export function busyError(inode: Inode, path: string): PanguError {
  const why = inode.writer === NO_WRITER ? 'is being closed because its writer has failed' : `is being written by ${inode.writer}`;
  return new PanguError('EBUSY', `${path} ${why}`, { details: { holder: inode.writer } });
}
