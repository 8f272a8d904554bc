/**
 * Pauses, detaches and upgrades logical replication subscriptions. A publisher discards each change once the subscriber has confirmed it, so no
 * subscription may run in a copy of a database, or in a data directory that could be rolled back, as during an upgrade.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { quotedName } from '../../base/sql-quote.ts';
import { RdsError } from '../contract.ts';
import { inEachDatabase, type PostgresSocket, type Sql, withSql } from './connect.ts';
import { deleteStoredValue, readStoredValue, writeStoredValue } from './stored-values.ts';

interface Subscription {
  database: string;
  name: string;
  isEnabled: boolean;
  hasSlot: boolean;
}

const WORKERS_END_POLL_MS = 50;

export const subscriptionsOf = (sql: Sql): Promise<readonly Subscription[]> =>
  sql<Subscription[]>`select datname as database, subname as name, subenabled as "isEnabled", subslotname is not null as "hasSlot"
    from pg_subscription join pg_database d on d.oid = subdbid order by 1, 2`;

const keyOf = ({ database, name }: Subscription): string => `${quotedName(database)}.${quotedName(name)}`;
const pausedIn = async (sql: Sql): Promise<string[]> => JSON.parse((await readStoredValue(sql, 'paused subscriptions')) ?? '[]');
const alter = (socket: PostgresSocket, { database, name }: Subscription, action: 'enable' | 'disable'): Promise<unknown> =>
  withSql(socket, (sql) => sql.unsafe(`alter subscription ${quotedName(name)} ${action}`), database);

/** Disables the enabled subscriptions, records them for `resumeSubscriptions`, and waits for their workers to exit. @returns their names */
export function pauseSubscriptions(socket: PostgresSocket): Promise<string[]> {
  return withSql(socket, async (sql) => {
    const enabled = (await subscriptionsOf(sql)).filter(({ isEnabled }) => isEnabled);
    if (enabled.length === 0) return [];
    await writeStoredValue(sql, 'paused subscriptions', JSON.stringify([...new Set([...(await pausedIn(sql)), ...enabled.map(keyOf)])]));
    for (const each of enabled) await alter(socket, each, 'disable');
    // Terminate the workers, because one that is still connecting to its publisher would not notice that it is disabled.
    while ((await sql`select pg_terminate_backend(pid) from pg_stat_subscription where pid is not null`).length > 0)
      await delay(WORKERS_END_POLL_MS);
    return enabled.map(({ name }) => name);
  });
}

export function resumeSubscriptions(socket: PostgresSocket): Promise<void> {
  return withSql(socket, async (sql) => {
    const paused = await pausedIn(sql);
    if (paused.length === 0) return;
    for (const each of await subscriptionsOf(sql)) if (each.hasSlot && paused.includes(keyOf(each))) await alter(socket, each, 'enable');
    await deleteStoredValue(sql, 'paused subscriptions');
  });
}

/**
 * Disables the subscriptions of a restored copy and clears their slot names, so that they can neither consume nor drop the original's slots.
 * `keepsSlots`: the copy replaces the original, with all its WAL. @returns notes for the user
 */
export function detachSubscriptions(socket: PostgresSocket, keepsSlots: boolean): Promise<string[]> {
  return withSql(socket, async (sql) => {
    const names = (await subscriptionsOf(sql)).map(({ name }) => name);
    await sql`update pg_subscription set subenabled = false, subslotname = case when ${keepsSlots} then subslotname end`;
    await deleteStoredValue(sql, 'paused subscriptions');
    const how = keepsSlots
      ? 'If the backups have every commit, continue them with "alter subscription … enable"'
      : 'They have no slot, so they take nothing from the original';
    return names.length === 0 ? [] : [`Its subscriptions are disabled: ${names.join(', ')}. ${how}`];
  });
}

/** The state of a subscription, which pg_upgrade preserves only from version 17 on. */
export interface SubscriptionState {
  database: string;
  name: string;
  /** How far the subscription has applied its publisher's WAL. */
  lsn: string | null;
  tables: { name: string; state: string; lsn: string | null }[];
}

/** Reads the states, to restore them after an upgrade. Errors: PostgresFailed, while a subscription is still copying a table. */
export async function readSubscriptionStates(socket: PostgresSocket): Promise<SubscriptionState[]> {
  const found = await inEachDatabase(socket, async (sql, database) => {
    const rows =
      await sql`select subname as name, (select remote_lsn::text from pg_replication_origin_status where external_id = 'pg_' || s.oid) as lsn,
        (select coalesce(json_agg(json_build_object('name', srrelid::regclass, 'state', srsubstate, 'lsn', srsublsn)), '[]')::text
          from pg_subscription_rel where srsubid = s.oid) as tables
      from pg_subscription s where subdbid = (select oid from pg_database where datname = current_database())`;
    return rows.map(({ name, lsn, tables }): SubscriptionState => ({ database, name, lsn, tables: JSON.parse(tables) }));
  });
  for (const { name, tables } of found.flat()) {
    // `i`: the copy has not begun. `r`: it is complete.
    const copying = tables.find(({ state }) => state !== 'i' && state !== 'r');
    if (copying)
      throw new RdsError(
        'PostgresFailed',
        `the subscription ${name} is still copying the table ${copying.name}. Upgrade when it has finished`,
      );
  }
  return found.flat();
}

export async function writeSubscriptionStates(socket: PostgresSocket, states: readonly SubscriptionState[]): Promise<void> {
  for (const { database, name, lsn, tables } of states) {
    const write = async (sql: Sql): Promise<void> => {
      const [found] = await sql`select oid from pg_subscription
        where subname = ${name} and subdbid = (select oid from pg_database where datname = current_database())`;
      if (!found) throw new RdsError('PostgresFailed', `the new version lacks the subscription ${name}`);
      await sql`delete from pg_subscription_rel where srsubid = ${found.oid}`;
      for (const table of tables)
        await sql`insert into pg_subscription_rel (srsubid, srrelid, srsubstate, srsublsn)
          values (${found.oid}, ${table.name}::text::regclass, ${table.state}::text::"char", ${table.lsn}::text::pg_lsn)`;
      if (lsn !== null) await sql`select pg_replication_origin_advance(${`pg_${found.oid}`}, ${lsn}::text::pg_lsn)`;
    };
    await withSql(socket, write, database);
  }
}
