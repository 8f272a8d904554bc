import { pipeline } from 'node:stream/promises';
import { disableTimeouts } from '../../archive/client.ts';
import { ADMIN } from '../contract.ts';
import { DumpEditor } from '../core/dump/dump-editor.ts';
import { DumpReader } from '../core/dump/dump-reader.ts';
import { neededRoles, ROLES_SQL, rolesScript } from '../core/dump/roles.ts';
import { databaseNames, type Sql, withSql } from '../keeper/connect.ts';
import { inventoryOf } from '../keeper/inventory.ts';
import { type Counts, rolesFileOf } from '../transfer-contract.ts';
import { compareRows } from './compare-rows.ts';
import { readDump } from './open-dump.ts';
import { localLogin, type Transfer, toolOutput } from './tool.ts';

/** @returns notes on what a dump of the database lacks, and what it needs */
export async function planExport({ socket, database }: Transfer): Promise<string[]> {
  const { extensions, subscriptions, logicalSlots } = await inventoryOf(socket);
  const further = (await databaseNames(socket)).filter((name) => ![database.name, 'postgres', 'template1'].includes(name));
  return Object.entries({
    'These further databases are left out': further,
    'These subscriptions are left out': subscriptions,
    'These replication slots are left out': logicalSlots,
    'The target needs these extensions': extensions,
  }).flatMap(([note, names]) => (names.length > 0 ? [`${note}: ${names.join(', ')}`] : []));
}

/** Writes a dump and the script for its roles. Then reads the dump back, and compares its rows with the same snapshot. Errors: TransferFailed. */
export function exportDump(transfer: Transfer, file: string): Promise<Counts> {
  const { socket, database, files } = transfer;
  const format = file.endsWith('.sql') ? '--format=plain' : file.endsWith('.sql.gz') ? '--compress=6' : '--format=custom';
  const inSnapshot = async (sql: Sql): Promise<Counts> => {
    await disableTimeouts(sql);
    await sql.unsafe('set idle_in_transaction_session_timeout = 0');
    await sql.unsafe('begin isolation level repeatable read');
    // Otherwise a truncate after the dump would change the counts, even in this snapshot.
    const [tables] =
      await sql`select string_agg(oid::regclass::text, ', ') as names from pg_class where relkind = 'r' and relpersistence <> 't' and oid >= 16384`;
    if (tables!.names) await sql.unsafe(`lock ${tables!.names} in access share mode`);
    const [found] = await sql.unsafe(`select pg_export_snapshot() as snapshot, (${ROLES_SQL}) as roles`);
    const args = [format, '--no-subscriptions', '--encoding=UTF8', '--lock-wait-timeout=10000', `--snapshot=${found!.snapshot}`];
    await pipeline(toolOutput(transfer, 'pg_dump', { args, env: localLogin(socket, database.name) }), files.write(file));

    const [reader, editor] = [new DumpReader(), new DumpEditor(ADMIN)];
    for await (const { kind, text } of readDump(transfer, { file }, reader)) if (kind === 'statement') editor.edit(text);
    await pipeline([Buffer.from(rolesScript(neededRoles(editor.roles, found!.roles)))], files.write(rolesFileOf(file)));
    return await compareRows(sql, reader.rows);
  };
  return withSql(socket, inSnapshot, database.name);
}
