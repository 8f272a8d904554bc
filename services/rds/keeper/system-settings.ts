/**
 * Replicates `alter system` settings, which are not in the WAL. The primary stores them in a table, from which the other instances read them.
 * Only settings that suit any instance are replicated (`isTransferable`). `home` is the instance's directory, with one data directory per `version`.
 */
import { readFile } from 'node:fs/promises';
import { ignoreErrno } from '../../base/errno.ts';
import { isTransferable, parseSystemSettings, type SystemSetting, systemSettingsText } from '../core/system-settings.ts';
import { type PostgresSocket, type Sql, withSql } from './connect.ts';
import { type Home, writePrivateFile } from './home.ts';
import { readStoredValue, writeStoredValue } from './stored-values.ts';

/** A copy of that table as of this instance's last sync. Comparing with it shows whether the table or the local settings have changed. */
const SYNCED_FILE = 'system-settings.conf';
const fileIn = (directory: string | number): string => `${directory}/postgresql.auto.conf`;
export const readText = (home: Home, name: string): Promise<string | undefined> =>
  readFile(home.at(name), 'utf8').catch(ignoreErrno('ENOENT'));

export const readSystemSettings = async (home: Home, directory: string | number): Promise<SystemSetting[]> =>
  parseSystemSettings((await readText(home, fileIn(directory))) ?? '');

export const writeSystemSettings = (home: Home, directory: string | number, settings: readonly SystemSetting[]): Promise<void> =>
  writePrivateFile(home, fileIn(directory), systemSettingsText(settings));

/** Reads the settings from the table. Undefined if the database has never stored any. */
export async function storedSystemSettings(socket: PostgresSocket): Promise<SystemSetting[] | undefined> {
  const text = await withSql(socket, (sql) => readStoredValue(sql, 'system settings'));
  return text === undefined ? undefined : parseSystemSettings(text);
}

/** Marks the table's settings as already seen, so that a restored database that starts with other settings overwrites them instead of adopting them. */
export const markSynced = (home: Home, stored: readonly SystemSetting[]): Promise<void> =>
  writePrivateFile(home, SYNCED_FILE, systemSettingsText(stored));

/** Applies the table's settings if they have changed since the last sync. Otherwise a primary writes its local settings to the table. */
export function syncSystemSettings(home: Home, version: number, socket: PostgresSocket, isPrimary: boolean): Promise<void> {
  return withSql(socket, async (sql) => {
    const stored = await readStoredValue(sql, 'system settings');
    const local = systemSettingsText((await readSystemSettings(home, version)).filter(isTransferable));
    if (stored !== undefined && stored !== (await readText(home, SYNCED_FILE))) {
      await adoptSettings(home, version, sql, parseSystemSettings(stored));
      await writePrivateFile(home, SYNCED_FILE, stored);
    } else if (isPrimary && local !== (stored ?? '')) {
      await writeStoredValue(sql, 'system settings', local);
      await writePrivateFile(home, SYNCED_FILE, local);
    }
  });
}

/** Standby only: copies the settings from a primary that stores none, because its keeper runs an earlier release. */
export function copySystemSettings(home: Home, version: number, socket: PostgresSocket, password: string): Promise<void> {
  return withSql(socket, async (sql) => {
    if ((await readStoredValue(sql, 'system settings')) !== undefined) return;
    const [primary] = await sql`select sender_host, sender_port from pg_stat_wal_receiver where status = 'streaming'`;
    if (!primary) return;
    const [file] = await withSql(
      { sockets: primary.sender_host, port: primary.sender_port, password },
      (remote) => remote`select pg_read_file('postgresql.auto.conf') as text`,
    );
    await adoptSettings(home, version, sql, parseSystemSettings(file!.text).filter(isTransferable));
  });
}

async function adoptSettings(home: Home, version: number, sql: Sql, replicated: readonly SystemSetting[]): Promise<void> {
  const present = await readSystemSettings(home, version);
  if (systemSettingsText(present.filter(isTransferable)) === systemSettingsText(replicated)) return;
  await writeSystemSettings(home, version, [...present.filter((each) => !isTransferable(each)), ...replicated]);
  await sql`select pg_reload_conf()`;
}
