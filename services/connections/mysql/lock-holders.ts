/** Says which sessions keep a read from locking a table. */
import { ignoreCodes } from '../../base/errors.ts';
import { ConnectionError } from '../contract.ts';
import { nameOf } from '../core/choose-tables.ts';
import { lockWaitFailure } from '../mirror-contract.ts';
import type { MysqlLink } from './link.ts';
import { literal } from './load-rows.ts';

const ER_LOCK_WAIT_TIMEOUT = 1205;
const HOLDERS_SHOWN_MAX = 3;
const UNKNOWN_HOLDER = "the user can't see its holder in performance_schema.metadata_locks; an administrator can look at SHOW PROCESSLIST";

export const isLockTimeout = (error: unknown): boolean => error instanceof ConnectionError && error.details.errno === ER_LOCK_WAIT_TIMEOUT;

/** The error for a wait that has timed out. MariaDB records no metadata locks by default. */
export async function lockWaitError(link: MysqlLink, table: { schema: string; name: string }, waitedMs: number): Promise<ConnectionError> {
  const holders = await link
    .query(
      `select distinct processlist_id as id, processlist_user as user from performance_schema.metadata_locks
       join performance_schema.threads on thread_id = owner_thread_id
       where object_schema = ${literal(table.schema)} and object_name = ${literal(table.name)} and lock_status = 'GRANTED'
         and processlist_id <> connection_id() order by 1 limit ${HOLDERS_SHOWN_MAX}`,
    )
    .catch(ignoreCodes('Refused'));
  const cause = holders?.map(({ id, user }) => `the connection ${id} (user ${user}) has locked it`).join('; ') || UNKNOWN_HOLDER;
  return lockWaitFailure(`the read has waited ${waitedMs / 1_000} s for a lock on ${nameOf(table)}: ${cause}`);
}
