/** Says which sessions keep a read from locking its tables. */
import { ConnectionError } from '../contract.ts';
import type { TextRow } from '../database-socket.ts';
import { lockWaitFailure } from '../mirror-contract.ts';
import type { PostgresLink } from './link.ts';
import { DATABASE_ID_SQL } from './source-tables.ts';

const LOCK_NOT_AVAILABLE = '55P03';
const HOLDERS_SHOWN_MAX = 3;

/**
 * Only this mode conflicts with a read, and a request for it blocks all later ones. The holder's statement is left out, since it may have a secret.
 * Without the role pg_read_all_stats, the state and the age of other users' sessions are null.
 */
const HOLDERS_SQL = `select pid, usename, application_name, state, date_trunc('second', now() - xact_start) as age,
    bool_or(granted) as granted, array_to_string((array_agg(relation::regclass::text order by relation))[1:3], ', ') as tables
  from pg_locks join pg_class c on c.oid = relation left join pg_stat_activity using (pid)
  where mode = 'AccessExclusiveLock' and database = ${DATABASE_ID_SQL}
    and relkind in ('r', 'p', 'v', 'm', 'f') and relpersistence <> 't'
  group by 1, 2, 3, 4, 5 order by granted desc, age desc limit ${HOLDERS_SHOWN_MAX}`;

export const isLockTimeout = (error: unknown): boolean => error instanceof ConnectionError && error.details.state === LOCK_NOT_AVAILABLE;

/** The error for a wait that has timed out. It ends the transaction. */
export async function lockWaitError(link: PostgresLink, waitedMs: number): Promise<ConnectionError> {
  await link.query('rollback');
  const holders = (await link.query(HOLDERS_SQL)).map(describeHolder);
  const cause = holders.length > 0 ? holders.join('; ') : 'its holder has ended meanwhile';
  return lockWaitFailure(`the read has waited ${waitedMs / 1_000} s for a lock: ${cause}`);
}

function describeHolder({ pid, usename, application_name, state, age, granted, tables }: TextRow): string {
  if (!pid) return `a prepared transaction, or the recovery of a standby, has locked ${tables}`;
  const facts = [usename && `user ${usename}`, application_name, state, age && `in its transaction for ${age}`].filter(Boolean);
  const session = facts.length > 0 ? `the session with pid ${pid} (${facts.join(', ')})` : `the process with pid ${pid}`;
  return `${session} ${granted === 't' ? 'has locked' : 'is waiting to lock'} ${tables}`;
}
