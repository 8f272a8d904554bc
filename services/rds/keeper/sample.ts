/** Postgres's state, from the keeper's health query. Each sample opens a connection, so it also shows whether Postgres still accepts one. */
import { REPLICATOR } from '../core/postgres-settings.ts';
import type { DatabaseInstance } from '../keeper-contract.ts';
import { type PostgresSocket, withSql } from './connect.ts';

export interface PostgresSample extends Required<Pick<DatabaseInstance, 'standbys' | 'needsRestart' | 'connections' | 'lostSlots'>> {
  isStandby: boolean;
  /** Standby only: whether it receives WAL, and how much of that it has not replayed. */
  isStreaming: boolean;
  lagBytes: number;
  /** Primary only: a value that changes with each reply of a standby. */
  replies: string | null;
  logicalSlots: number;
  transactions: number;
  /** A value that changes when a database is created or dropped. */
  databases: string;
}

export function samplePostgres(socket: PostgresSocket): Promise<PostgresSample> {
  return withSql(socket, async (sql) => {
    const [row] = await sql`select json_build_object(
      'isStandby', pg_is_in_recovery(),
      'isStreaming', exists (select from pg_stat_wal_receiver where status = 'streaming'),
      'lagBytes', coalesce((select greatest(latest_end_lsn - pg_last_wal_replay_lsn(), 0) from pg_stat_wal_receiver), 0),
      'standbys', (select coalesce(json_agg(json_build_object(
          'node', application_name,
          'isSynchronous', sync_state = 'sync',
          'lagBytes', greatest(case when pg_is_in_recovery() then sent_lsn else pg_current_wal_lsn() end - replay_lsn, 0))), '[]')
        from pg_stat_replication where usename = ${REPLICATOR} and state = 'streaming' and application_name <> 'pg_basebackup'),
      'replies', (select string_agg(reply_time::text, ',' order by pid) from pg_stat_replication where usename = ${REPLICATOR}),
      'needsRestart', exists (select from pg_settings where pending_restart),
      'connections', json_build_object(
        'open', (select count(*) - 1 from pg_stat_activity where backend_type = 'client backend'),
        'max', current_setting('max_connections')::int),
      'lostSlots', (select coalesce(json_agg(slot_name), '[]') from pg_replication_slots where slot_type = 'logical' and wal_status = 'lost'),
      'logicalSlots', (select count(*) from pg_replication_slots where slot_type = 'logical'),
      'databases', (select string_agg(oid::text, ',' order by oid) from pg_database),
      'transactions', (select sum(xact_commit + xact_rollback) from pg_stat_database where datname <> 'postgres')
    )::text as sample`;
    return JSON.parse(row!.sample) as PostgresSample;
  });
}
