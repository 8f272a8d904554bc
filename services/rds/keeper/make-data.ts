/** Makes the first files of a database, empty or from a backup. They get their final name only when they are complete. */
import { rename } from 'node:fs/promises';
import { adoptCollations, replayLog, type Span, unpackBase } from '../../archive/client.ts';
import type { BackupStore } from '../../backup/contract.ts';
import { hasCode } from '../../base/errors.ts';
import { syncDirectory } from '../../base/replace-file.ts';
import { ADMIN, type Database, RdsError } from '../contract.ts';
import { notesOnRebuild } from '../core/build-mismatch.ts';
import { takesPlaceOf } from '../core/new-database.ts';
import type { Settings } from '../core/postgres-settings.ts';
import { isCarried, notesOnLeftOut, type SystemSetting } from '../core/system-settings.ts';
import type { BuildRecord } from '../keeper-contract.ts';
import { runTool } from './child.ts';
import { inDatabaseAt, quoteName, type Socket, withSql } from './connect.ts';
import { discard } from './home.ts';
import { inventoryOf } from './inventory.ts';
import { writeNotes } from './notes.ts';
import { applyRoles, renameCopy } from './owner.ts';
import { type Files, withPrivatePostgres } from './private-postgres.ts';
import { revertUnstartable } from './startable-settings.ts';
import { detachSubscriptions } from './subscriptions.ts';
import { markSynced, readSystemSettings, storedSystemSettings, writeSystemSettings } from './system-settings.ts';

/** The order of text does not depend on a library of the machine, so it is the same on all nodes and in all builds. */
export async function initialize(files: Files, version: number): Promise<void> {
  const { home, bin, directory, signal } = files;
  const command = [
    ...[`${bin}/initdb`, '--pgdata', home.at(directory), '--username', ADMIN, '--auth=reject', '--encoding=UTF8', '--data-checksums'],
    ...['--locale=C', ...(version >= 17 ? ['--locale-provider=builtin', '--builtin-locale=C.UTF-8'] : [])],
    ...(version >= 17 && process.platform === 'linux' ? ['--sync-method=syncfs'] : []),
  ];
  await discard(home, directory);
  // With this, text search knows letters beyond ASCII. Old systems lack it.
  await runTool(files, [...command, '--lc-ctype=C.UTF-8'], signal).catch(() => runTool(files, command, signal));
}

export interface Source {
  store: BackupStore;
  span: Span;
  moment: number | 'latest';
  /** What the original last ran with this major version, if its backups say so. */
  build?: BuildRecord | undefined;
}

const NO_LIBRARY = /^Postgres has ended: FATAL: +could not (access file|load library)/;

/** Runs `use` when the moment is restored. It gets the settings of `alter system` in the base backup, which do not apply to this Postgres. */
export async function restoreInto<T>(
  files: Files,
  source: Source,
  settings: Settings,
  use: (socket: Socket, ofBase: SystemSetting[]) => Promise<T>,
): Promise<T> {
  const { home, directory } = files;
  const [dataDir, { runAs }] = [home.at(directory), home];
  await discard(home, directory);
  // `tar` refuses to write through a link, such as the one in /proc.
  await unpackBase(source.store, source.span, `${home.real}/${directory}`, runAs);
  await discard(home, `${directory}/patroni.dynamic.json`);
  const ofBase = await readSystemSettings(home, directory);
  await writeSystemSettings(home, directory, []);
  // Extensions may have tables or indexes whose log only their library can replay.
  const libraries = ofBase.filter(({ name }) => name === 'shared_preload_libraries').map(({ name, value }) => [name, value]);
  return await replayLog({ ...source, dataDir, runAs }, (recovery) => {
    const replay = (more: Settings): Promise<T> =>
      withPrivatePostgres(files, { ...settings, ...more, ...recovery }, (socket) => use(socket, ofBase));
    // The original may never have started with them. If the log does need one, the replay fails.
    return replay(Object.fromEntries(libraries)).catch((error) => {
      if (libraries.length === 0 || !hasCode(error, 'PostgresFailed') || !NO_LIBRARY.test(error.reason)) throw error;
      return replay({});
    });
  });
}

/** `source`: for a restore. Errors: PostgresFailed, ProgramMissing, and those of the archive. */
export async function makeData(
  files: Omit<Files, 'directory'>,
  database: Database,
  { source, settings, key }: { source: Source | undefined; settings: Settings; key: string },
): Promise<void> {
  const { name, version } = database;
  const made = { ...files, directory: `${version}.new` };
  if (source) {
    const notes = await restoreInto(made, source, settings, async (socket, ofBase) => {
      const restored = (await storedSystemSettings(socket)) ?? ofBase.filter(isCarried);
      const notes = [...(await adoptCopy(socket, database, source, key)), ...notesOnLeftOut(ofBase)];
      await writeSystemSettings(made.home, made.directory, restored);
      await markSynced(made.home, restored);
      return notes;
    });
    await writeNotes(made.home, version, [...notes, ...(await revertUnstartable(made, settings))]);
    // Patroni would keep the high limits of the recovery, which stay in the control file until the next start.
    if (database.isReplicated) await withPrivatePostgres(made, settings, async () => {});
  } else {
    await initialize(made, version);
    await withPrivatePostgres(made, settings, async (socket) => {
      const own = quoteName(name);
      for (const text of [`create role ${own}`, `create database ${own} owner ${own}`]) await withSql(socket, (sql) => sql.unsafe(text));
      await applyRoles(socket, database, key);
    });
  }
  await putInPlace(made, version);
}

/** Makes restored files fit this build and the new database. @returns notes for people */
async function adoptCopy(socket: Socket, database: Database, { moment, build }: Source, key: string): Promise<string[]> {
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
    ...notesOnRebuild(await adoptCollations(inDatabaseAt(socket))),
    ...(await renameCopy(socket, database, origin!.name, key)),
    ...(await detachSubscriptions(socket, takesPlaceOf(name, origin!) && moment === 'latest')),
    ...(unlogged ? [`Backups lack the rows of unlogged tables, so these are empty: ${unlogged}`] : []),
    ...(slots ? [`Backups have no replication slots, so it lacks these: ${slots}`] : []),
  ];
}

export async function putInPlace({ home, directory }: Files, version: number): Promise<void> {
  await rename(home.at(directory), home.at(version));
  await syncDirectory(home.real);
}
