import { setTimeout as delay } from 'node:timers/promises';
import { sql } from 'drizzle-orm';
import { inTransaction, type Queryable, rows } from '../../../base/database.ts';
import { PanguError } from '../../contract.ts';
import type { MasterContext } from '../context.ts';
import { REQUEST_KEEP_MS } from '../once.ts';
import { findInode, INODE_COLUMNS, type Inode } from '../tree/inodes.ts';
import { busyError, NO_WRITER, takeLease } from './lease.ts';
import { type ExpectedLease, isAbandoned, type RecoveryOptions, type RecoveryOutcome } from './recovery-claim.ts';

/** While another master recovers the file, which is normally brief, this master polls. After many attempts it assumes a crash and takes over. */
const ATTEMPTS_MAX = 20;
const PAUSE_MS = 100;
const TAKE_OVER_AT_ATTEMPT = 15;

/** The steps of `reopenForWrite` that depend on the kind of file. */
interface ReopenSteps<T> {
  /** Throws if the file is of another kind. */
  check(inode: Inode): void;
  recover(context: MasterContext, file: string, expected: ExpectedLease, options: RecoveryOptions): Promise<RecoveryOutcome>;
  /** The error message for a file that cannot be recovered now. */
  missing: string;
  /** Returns the reply to the new writer, in the transaction that gives it the file. */
  opened(tx: Queryable, inode: Inode, epoch: number): Promise<T>;
}

/**
 * Gives an existing file's lease to a new writer. If the last writer failed and left the file open, the file is first recovered, which closes it. If
 * recovery needs chunk servers that are down (`missing`), the call fails; if another master is recovering the file (`underway`), the call waits.
 * Errors: EISDIR, EBUSY, EIO, those of `findInode` and `check`.
 */
export async function reopenForWrite<T>(
  context: MasterContext,
  { requestId, path, writer }: { requestId: string; path: string; writer?: string },
  kind: ReopenSteps<T>,
): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    const inode = await findInode(context.db, path);
    if (inode.type === 'directory') throw new PanguError('EISDIR', `${path} is a directory`);
    kind.check(inode);
    const opened = await tryTakeLease(context, inode, requestId, writer, kind);
    if (opened) return opened;
    if (attempt === ATTEMPTS_MAX || !(await isAbandoned(context, inode))) throw busyError(inode, path);
    const expected = { writer: inode.writer, epoch: inode.epoch };
    const outcome = await kind.recover(context, inode.id, expected, { force: attempt >= TAKE_OVER_AT_ATTEMPT });
    if (outcome === 'missing') throw new PanguError('EIO', `${path}: ${kind.missing}`, { details: { file: inode.id } });
    if (outcome === 'underway') await delay(PAUSE_MS);
  }
}

/** Takes the lease; undefined while another writer has it. A retry after a lost reply succeeds again. Errors: ENOENT, ESTALE. */
function tryTakeLease<T>(
  { db }: MasterContext,
  { id }: Inode,
  requestId: string,
  writer: string | undefined,
  kind: ReopenSteps<T>,
): Promise<T | undefined> {
  const call = `open:${id}:${requestId}`;
  return inTransaction(db, async (tx) => {
    const [inode] = await rows<Inode>(tx, sql`select ${INODE_COLUMNS} from pangu.inodes i where i.id = ${id} for update`);
    if (!inode || inode.deleted) throw new PanguError('ENOENT', 'the file was removed');
    const earlierCalls = await rows(tx, sql`select 1 from pangu.requests where id = ${call}`);
    if (inode.state === 'open' && (earlierCalls.length === 0 || inode.writer === NO_WRITER)) return undefined;
    // A duplicate of a call that was answered long ago, delayed by a suspended master. No client waits for its reply, so the file would stay open.
    if (inode.state === 'closed' && earlierCalls.length > 0)
      throw new PanguError('ESTALE', 'this call has already opened the file, which was closed since');
    const epoch = inode.state === 'open' ? inode.epoch : await takeLease(tx, inode, writer);
    await tx.execute(sql`
      insert into pangu.requests (id, keep_until) values (${call}, now() + make_interval(secs => ${REQUEST_KEEP_MS / 1000})) on conflict do nothing`);
    return kind.opened(tx, inode, epoch);
  });
}
