/**
 * Checks logical replication slots before a major upgrade. A slot marks how far its client has read the WAL. The new version cannot read the old WAL,
 * so a slot survives the upgrade only if its client has read all changes.
 */
import { RdsError } from '../contract.ts';
import { type PostgresSocket, type Sql, withSql } from './connect.ts';

/** From this version on, pg_upgrade keeps logical replication slots and the states of subscriptions. */
export const KEEPS_REPLICATION_FROM = 17;

const slotsOf = (socket: PostgresSocket) =>
  withSql(
    socket,
    (sql) =>
      sql`select slot_name as name, database, active from pg_replication_slots where slot_type = 'logical' and not temporary order by 1`,
  );

/**
 * Checks that no inactive slot has unread changes; connected clients catch up when Postgres stops. With `isStopped` (writes have stopped), it also
 * advances each slot past WAL without rows for it, because pg_upgrade rejects any unread WAL. Errors: PostgresFailed.
 */
export async function prepareSlots(socket: PostgresSocket, version: number, isStopped: boolean): Promise<void> {
  const slots = await slotsOf(socket);
  if (slots.length > 0 && version < KEEPS_REPLICATION_FROM) {
    const lost = `an upgrade from Postgres ${version} would lose these logical replication slots: ${slots.map(({ name }) => name).join(', ')}`;
    const advice =
      'Stop the writes, let their clients read to the end, and drop the slots. Create them again after the upgrade, before writes begin';
    throw new RdsError('PostgresFailed', `${lost}. ${advice}`);
  }
  for (const { name, database } of slots.filter(({ active }) => !active)) {
    const prepare = async (sql: Sql): Promise<void> => {
      // If the check fails, for example because the plugin is missing, pg_upgrade decides.
      const isBehind = await hasUnreadChanges(sql, name).catch(() => undefined);
      if (isBehind)
        throw new RdsError(
          'PostgresFailed',
          `the logical replication slot ${name} has changes that its client has not read, and that an upgrade would lose. Let the client read them first`,
        );
      if (isBehind === false && isStopped) await sql`select pg_replication_slot_advance(${name}, pg_current_wal_lsn())`;
    };
    await withSql(socket, prepare, database);
  }
}

/** Whether the slot has changes left to read. Peeks at a temporary copy of the slot, whose plugin (`test_decoding`) needs no publication. */
async function hasUnreadChanges(sql: Sql, slot: string): Promise<boolean> {
  await sql`select pg_copy_logical_replication_slot(${slot}, 'feitian_unread', true, 'test_decoding')`;
  try {
    return (await sql`select from pg_logical_slot_peek_binary_changes('feitian_unread', null, 1, 'skip-empty-xacts', 'on')`).length > 0;
  } finally {
    await sql`select pg_drop_replication_slot('feitian_unread')`;
  }
}
