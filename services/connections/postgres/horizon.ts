import { ignoreCodes } from '../../base/errors.ts';
import { quotedName } from '../../base/sql-quote.ts';
import type { Horizon } from '../core/since-cursor.ts';
import type { PostgresLink } from './link.ts';

export const millisecondsSql = (time: string): string => `floor(1000 * extract(epoch from ${time}))::bigint`;

/** Must be called outside a transaction, before the snapshot is taken. */
export async function findHorizon(link: PostgresLink): Promise<Horizon> {
  // Aurora's readers lack this function. The cursor of a replica doesn't pass its latest row anyway.
  const replayed = await link
    .query(`select ${millisecondsSql('case when pg_is_in_recovery() then pg_last_xact_replay_timestamp() end')} as ms`)
    .catch(ignoreCodes('Refused'));
  // Autovacuum has no user. The type of a session that this role may not see is null.
  const [open] = await link.query(
    `select ${millisecondsSql('now()')} as now, ${millisecondsSql('least(now(), min(xact_start))')} as oldest,
       bool_or(backend_type is null) as is_hidden, bool_or(state = 'disabled') as is_untracked, current_user as role
     from pg_stat_activity where datname = current_database() and usesysid is not null and pid <> pg_backend_pid()`,
  );
  // A transaction moves from the first view to this one, which doesn't have its start.
  const prepared = await link.query('select 1 from pg_prepared_xacts where database = current_database() limit 1');
  const { now, oldest, is_hidden, is_untracked, role } = open!;
  const hidden = `The role can't see the open transactions of others; to change that, run: grant pg_read_all_stats to ${quotedName(role!)}.`;
  const untracked = "The server can't tell its open transactions, because track_activities is off.";
  return {
    nowMs: Number(now),
    oldestMs: prepared.length > 0 ? undefined : Math.min(Number(oldest), Number(replayed?.[0]?.ms ?? oldest)),
    doubt: is_hidden === 't' ? hidden : is_untracked === 't' ? untracked : undefined,
  };
}
