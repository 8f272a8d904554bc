/**
 * Creates a database's first data directory, empty or from a backup. A "private" Postgres, which is closed to clients, prepares the data in
 * `<version>.new`. That directory is renamed to `<version>` only when it is complete.
 */
import { rename } from 'node:fs/promises';
import { reindexChangedCollations, replayLog, type Span, unpackBase } from '../../archive/client.ts';
import type { BackupStore } from '../../backup/contract.ts';
import { hasCode } from '../../base/errors.ts';
import { syncDirectory } from '../../base/replace-file.ts';
import { quotedName } from '../../base/sql-quote.ts';
import { ADMIN, type Database, RdsError } from '../contract.ts';
import { notesOnRebuild } from '../core/build-mismatch.ts';
import { icuLocaleOf } from '../core/locale.ts';
import { replacesSource } from '../core/new-database.ts';
import type { Settings } from '../core/postgres-settings.ts';
import { isTransferable, notesOnLeftOut, type SystemSetting } from '../core/system-settings.ts';
import type { BuildRecord } from '../keeper-contract.ts';
import { runTool } from './child.ts';
import { inDatabaseAt, type PostgresSocket, withSql } from './connect.ts';
import { createDatabase } from './create-database.ts';
import { removeFromHome } from './home.ts';
import { inventoryOf } from './inventory.ts';
import { writeNotes } from './notes.ts';
import { applyRoles, renameCopy } from './owner.ts';
import { type DataDirectory, withPrivatePostgres } from './private-postgres.ts';
import { revertUnstartable } from './startable-settings.ts';
import { detachSubscriptions } from './subscriptions.ts';
import { markSynced, readSystemSettings, storedSystemSettings, writeSystemSettings } from './system-settings.ts';

/** Runs initdb, with a locale whose sort order depends on no system library, so that it is the same on all nodes and in all builds. */
export async function runInitdb(files: DataDirectory, version: number, locale: 'C.UTF-8' | 'C' = 'C.UTF-8'): Promise<void> {
  const { home, bin, directory, signal } = files;
  const command = [
    ...[`${bin}/initdb`, '--pgdata', home.at(directory), '--username', ADMIN, '--auth=reject', '--encoding=UTF8', '--data-checksums'],
    ...['--locale=C', ...(version >= 17 && locale !== 'C' ? ['--locale-provider=builtin', '--builtin-locale=C.UTF-8'] : [])],
    ...(version >= 17 && process.platform === 'linux' ? ['--sync-method=syncfs'] : []),
  ];
  await removeFromHome(home, directory);
  // With the ctype C.UTF-8, text search handles non-ASCII letters. Old systems lack it.
  await runTool(files, [...command, `--lc-ctype=${locale}`], signal).catch(() => runTool(files, command, signal));
}

export interface RestoreSource {
  store: BackupStore;
  span: Span;
  targetTime: number | 'latest';
  /** The Postgres binaries that the source last ran with this major version, if its backups record them. */
  build?: BuildRecord | undefined;
}

const NO_LIBRARY = /^Postgres has ended: FATAL: +could not (access file|load library)/;

/** Restores a backup, and runs `use` on a private Postgres. `use` also gets the base backup's `alter system` settings, which are not applied. */
export async function restoreInto<T>(
  files: DataDirectory,
  source: RestoreSource,
  settings: Settings,
  use: (socket: PostgresSocket, baseSettings: SystemSetting[]) => Promise<T>,
): Promise<T> {
  const { home, directory } = files;
  const [dataDir, { runAs }] = [home.at(directory), home];
  await removeFromHome(home, directory);
  // Use the real path: `home.at` may lead through a link in /proc, and `tar` refuses to write through a link.
  await unpackBase(source.store, source.span, `${home.real}/${directory}`, runAs);
  await removeFromHome(home, `${directory}/patroni.dynamic.json`);
  const baseSettings = await readSystemSettings(home, directory);
  await writeSystemSettings(home, directory, []);
  // Extensions may have tables or indexes whose WAL only their library can replay.
  const libraries = baseSettings.filter(({ name }) => name === 'shared_preload_libraries').map(({ name, value }) => [name, value]);
  return await replayLog({ ...source, dataDir, runAs }, (recovery) => {
    const replay = (more: Settings): Promise<T> =>
      withPrivatePostgres(files, { ...settings, ...more, ...recovery }, (socket) => use(socket, baseSettings));
    // The settings may name libraries that the source never loaded and this node lacks, so retry without. If the WAL needs one, replay fails.
    return replay(Object.fromEntries(libraries)).catch((error) => {
      if (libraries.length === 0 || !hasCode(error, 'PostgresFailed') || !NO_LIBRARY.test(error.reason)) throw error;
      return replay({});
    });
  });
}

/** `source`, for a restore, has the backup (`span`) and the point in time. Errors: PostgresFailed, ProgramMissing, and those of the archive. */
export async function createDataDirectory(
  files: Omit<DataDirectory, 'directory'>,
  database: Database,
  { source, settings, key }: { source: RestoreSource | undefined; settings: Settings; key: string },
): Promise<void> {
  const { name, version } = database;
  const newDirectory = { ...files, directory: `${version}.new` };
  if (source) {
    const notes = await restoreInto(newDirectory, source, settings, async (socket, baseSettings) => {
      const restored = (await storedSystemSettings(socket)) ?? baseSettings.filter(isTransferable);
      const notes = [...(await adaptRestoredData(socket, database, source, key)), ...notesOnLeftOut(baseSettings)];
      await writeSystemSettings(newDirectory.home, newDirectory.directory, restored);
      await markSynced(newDirectory.home, restored);
      return notes;
    });
    await writeNotes(newDirectory.home, version, [...notes, ...(await revertUnstartable(newDirectory, settings))]);
    // The recovery's high limits stay in Postgres's control file until the next start, and Patroni would adopt them. So start once more.
    if (database.isReplicated) await withPrivatePostgres(newDirectory, settings, async () => {});
  } else {
    await runInitdb(newDirectory, version);
    await withPrivatePostgres(newDirectory, settings, async (socket) => {
      await withSql(socket, async (sql) => {
        await sql.unsafe(`create role ${quotedName(name)}`);
        await createDatabase(sql, name, name, icuLocaleOf(database.locale));
      });
      await applyRoles(socket, database, key);
    });
  }
  await commitDataDirectory(newDirectory, version);
}

/** Adapts restored data to this node's Postgres and to the new database. @returns notes for the user */
async function adaptRestoredData(
  socket: PostgresSocket,
  database: Database,
  { targetTime, build }: RestoreSource,
  key: string,
): Promise<string[]> {
  const { name, version, origin } = database;
  const missing = (await inventoryOf(socket)).missingExtensions.join(', ');
  if (missing)
    throw new RdsError(
      'ProgramMissing',
      `the backup uses the extension ${missing}, which Postgres ${version} lacks on this node. Install it, and restore again`,
    );
  const slots = build?.inventory.logicalSlots.join(', ');
  const unlogged = build?.inventory.unloggedTables.join(', ');
  return [
    ...notesOnRebuild(await reindexChangedCollations(inDatabaseAt(socket))),
    ...(await renameCopy(socket, database, origin!.name, key)),
    ...(await detachSubscriptions(socket, replacesSource(name, origin!) && targetTime === 'latest')),
    ...(unlogged ? [`Backups lack the rows of unlogged tables, so these are empty: ${unlogged}`] : []),
    ...(slots ? [`Backups have no replication slots, so it lacks these: ${slots}`] : []),
  ];
}

export async function commitDataDirectory({ home, directory }: DataDirectory, version: number): Promise<void> {
  await rename(home.at(directory), home.at(version));
  await syncDirectory(home.real);
}
