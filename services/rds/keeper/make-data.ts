/** Makes the first files of a database, empty or from a backup. They get their final name only when they are complete. */
import { rename } from 'node:fs/promises';
import { replayLog, type Span, unpackBase } from '../../archive/client.ts';
import type { BackupStore } from '../../backup/contract.ts';
import { syncDirectory } from '../../base/replace-file.ts';
import { ADMIN, type Database } from '../contract.ts';
import type { Settings } from '../core/postgres-settings.ts';
import { runTool } from './child.ts';
import { quoteName, type Socket, withSql } from './connect.ts';
import { discard } from './home.ts';
import { type Files, withPrivatePostgres } from './private-postgres.ts';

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
}

/** Runs `use` when the moment is restored. */
export async function restoreInto<T>(files: Files, source: Source, settings: Settings, use: (socket: Socket) => Promise<T>): Promise<T> {
  const { home, directory } = files;
  const [dataDir, { runAs }] = [home.at(directory), home];
  await discard(home, directory);
  // `tar` refuses to write through a link, such as the one in /proc.
  await unpackBase(source.store, source.span, `${home.real}/${directory}`, runAs);
  await discard(home, `${directory}/patroni.dynamic.json`);
  return await replayLog({ ...source, dataDir, runAs }, (recovery) => withPrivatePostgres(files, { ...settings, ...recovery }, use));
}

/** `source`: for a restore. `prepare` runs in the new Postgres before anybody else can connect. */
export async function makeData(
  files: Omit<Files, 'directory'>,
  { name, version, origin }: Database,
  { source, settings, prepare }: { source: Source | undefined; settings: Settings; prepare(socket: Socket): Promise<void> },
): Promise<void> {
  const made = { ...files, directory: `${version}.new` };
  const own = quoteName(name);
  const finish = (statements: readonly string[]) => async (socket: Socket) => {
    await withSql(socket, async (sql) => {
      for (const statement of statements) await sql.unsafe(statement);
    });
    await prepare(socket);
  };
  if (source) {
    const old = quoteName(origin!.name);
    const renames = old === own ? [] : [`alter role ${old} rename to ${own}`, `alter database ${old} rename to ${own}`];
    await restoreInto(made, source, settings, finish([...renames, 'update pg_subscription set subenabled = false']));
  } else {
    await initialize(made, version);
    await withPrivatePostgres(made, settings, finish([`create role ${own}`, `create database ${own} owner ${own}`]));
  }
  await putInPlace(made, version);
}

export async function putInPlace({ home, directory }: Files, version: number): Promise<void> {
  await rename(home.at(directory), home.at(version));
  await syncDirectory(home.real);
}
