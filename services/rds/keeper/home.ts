/**
 * The home directory of an instance in its volume, and the guard that kills Postgres when its keeper exits.
 *
 *     <id>/18/             the data directory, by major version
 *     <id>/18.new/         a data directory that is being created
 *     <id>/trial/          a test restore
 *     <id>/settings.conf   and the other files that the keeper writes
 *
 * Postgres leaves the keeper's process group, but must not outlive the keeper, or nothing would stop it after a failover. The guard is a shell that
 * blocks on a pipe from the keeper. When the keeper exits, for any reason, the guard kills its process group and every Postgres here.
 *
 * If the keeper is root, Postgres runs as another user, who may not be able to enter the parent directories. It reaches its files through the guard's
 * working directory in /proc.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { chown, mkdir, readdir, realpath, rename, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { replaceFile } from '../../base/replace-file.ts';
import type { UserIds } from '../../base/run-program.ts';
import { makeRuntimeDirectory } from '../../base/runtime-directory.ts';

const GUARD = `read -r _; kill -KILL -"$1"; for f in */postmaster.pid; do read -r pid <"$f" && kill -KILL "\${pid#-}"; done; rm -rf "$2"`;

export interface Home {
  readonly real: string;
  /** The path of an entry of the home that both Postgres and the keeper can use. `real`, the home's actual path, works only for the keeper. */
  at(name: string | number): string;
  /** Directory of Postgres's socket, whose path must be short. Also the working directory of child processes. */
  readonly sockets: string;
  readonly runAs: UserIds | undefined;
  /** Resolves if the guard is killed. Paths from `at` are then invalid. */
  readonly lost: Promise<unknown>;
}

export async function openHome(directory: string, runAs: UserIds | undefined): Promise<Home> {
  await mkdir(directory, { recursive: true, mode: 0o700 });
  const real = await realpath(directory);
  const sockets = await makeRuntimeDirectory('feitian-rds-');
  if (runAs) for (const path of [real, sockets]) await chown(path, runAs.uid, runAs.gid);
  const guard = spawn('/bin/sh', ['-c', GUARD, 'guard', String(process.pid), sockets], {
    cwd: real,
    env: { PATH: process.env.PATH },
    stdio: ['pipe', 'ignore', 'ignore'],
    detached: true,
    ...runAs,
  });
  await once(guard, 'spawn');
  const root = runAs && process.platform === 'linux' ? `/proc/${guard.pid}/cwd` : real;
  return { real, at: (name) => join(root, String(name)), sockets, runAs, lost: once(guard, 'exit') };
}

/** Atomically replaces a file that only Postgres's user can read. */
export async function writePrivateFile({ at, runAs }: Home, name: string, text: string): Promise<void> {
  await replaceFile(at(`${name}.next`), text);
  if (runAs) await chown(at(`${name}.next`), runAs.uid, runAs.gid);
  await rename(at(`${name}.next`), at(name));
}

export const hasData = (home: Home, version: number): Promise<boolean> =>
  stat(home.at(`${version}/global/pg_control`)).then(
    () => true,
    (error) => {
      if (error.code !== 'ENOENT') throw error;
      return false;
    },
  );

/** Patroni's crash recovery would reuse the options of the last start, whose paths lead through the guard of an earlier run. */
export async function forgetStartOptions(home: Home, version: number): Promise<void> {
  if (await hasData(home, version)) await writePrivateFile(home, `${version}/postmaster.opts`, '');
}

export const removeFromHome = (home: Home, name: string | number): Promise<void> => rm(home.at(name), { recursive: true, force: true });

/** Deletes the data directories of all major versions except `versions`. */
export async function removeOtherVersions(home: Home, versions: readonly (number | undefined)[]): Promise<void> {
  for (const name of await readdir(home.real))
    if (/^\d+(\.new)?$/.test(name) && !versions.includes(Number.parseInt(name, 10))) await removeFromHome(home, name);
}
