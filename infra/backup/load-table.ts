/** Loads one table of a backup next to the live table, so that an operator can inspect its rows and copy some back. */

import { connectForBackup, prepareTransaction } from '../../services/archive/connect.ts';
import type { BackupStore } from '../../services/backup/contract.ts';
import type { TableDump } from '../../services/backup/core/manifest.ts';
import { quotedName } from '../../services/base/sql-quote.ts';
import { ClusterError } from '../errors.ts';
import { qualifiedName } from './dump-database.ts';
import { loadTable } from './load-database.ts';

/** A separate schema, which migrations and backups ignore. */
export const RESTORED_SCHEMA = 'restored';

/** Creates `restored.<schema>_<table>`, or `restored.<name>`, with the dumped columns, and returns that name. Errors: BadConfig, if it exists. */
export async function loadTableBeside(url: string, store: BackupStore, table: TableDump, name?: string): Promise<string> {
  const target = qualifiedName({ schema: RESTORED_SCHEMA, name: name ?? `${table.schema}_${table.name}` });
  const client = connectForBackup(url);
  try {
    await client.begin(async (sql) => {
      await prepareTransaction(sql);
      await sql.unsafe(`create schema if not exists ${quotedName(RESTORED_SCHEMA)}`);
      const [found] = await sql`select to_regclass(${target}) is not null as there`;
      if (found!.there) throw new ClusterError('BadConfig', `the table ${target} already exists: drop it, or choose another name`);
      await sql.unsafe(`create table ${target} (${table.columns.map(({ name, type }) => `${quotedName(name)} ${type}`).join(', ')})`);
      await loadTable(sql, store, table, target);
    });
    return target.replaceAll('"', '');
  } finally {
    await client.end({ timeout: 5 });
  }
}
