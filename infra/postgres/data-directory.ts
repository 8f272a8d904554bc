/** Prepares an instance's data directory before Patroni starts. Only the founder creates a database; Patroni clones it on all other hosts. */
import { readdir, rename } from 'node:fs/promises';
import { setTimeout as delay } from 'node:timers/promises';
import type { NuwaClient } from '../../services/nuwa/contract.ts';
import { ADMIN } from '../../services/rds/contract.ts';
import { REPLICATOR } from '../../services/rds/core/postgres-settings.ts';
import type { ChildContext } from '../../services/rds/keeper/child.ts';
import { withSql } from '../../services/rds/keeper/connect.ts';
import { forgetStartOptions, type Home, hasData, removeFromHome } from '../../services/rds/keeper/home.ts';
import { killPostgres, postgresProcesses } from '../../services/rds/keeper/kill-postgres.ts';
import { commitDataDirectory, runInitdb } from '../../services/rds/keeper/make-data.ts';
import { type DataDirectory, withPrivatePostgres } from '../../services/rds/keeper/private-postgres.ts';
import { verifierOf } from '../../services/rds/passwords.ts';
import type { Host } from '../directory/host-file.ts';
import { ClusterError } from '../errors.ts';
import { readPatroniNode } from './group.ts';
import { LOGIN_BARRIER } from './login-barrier.ts';
import { OWNER, POSTGRES_VERSION, postgresPassword } from './on-host.ts';
import { SETTINGS } from './settings.ts';

const NEW = `${POSTGRES_VERSION}.new`;
/** A data directory without a control file, usually from an interrupted clone. It is kept until the instance works again. */
export const INCOMPLETE = `${POSTGRES_VERSION}.incomplete`;

/** Ends what an earlier run has left. After a reboot, the pid file may name any process, which Postgres would take for a running server. */
export async function clearEarlierRun(home: Home): Promise<void> {
  while (postgresProcesses(home).length > 0) {
    killPostgres(home);
    await delay(50);
  }
  await removeFromHome(home, `${POSTGRES_VERSION}/postmaster.pid`);
  await removeFromHome(home, NEW);
  await forgetStartOptions(home, POSTGRES_VERSION);
}

/** Errors: NoPostgres, PostgresFailed. */
export async function prepareDataDirectory(context: ChildContext & { bin: string; nuwa: NuwaClient }, host: Host): Promise<void> {
  const { home, nuwa } = context;
  if (await hasData(home, POSTGRES_VERSION)) return;
  const names = await readdir(home.real);
  const other = names.find((name) => /^\d+$/.test(name) && Number(name) !== POSTGRES_VERSION);
  if (other) {
    const why = `${home.real} has data of Postgres ${other}, but this version of Feitian runs Postgres ${POSTGRES_VERSION}`;
    throw new ClusterError('NoPostgres', `${why}. Run the version of Feitian that created it`);
  }
  if (host.isFounding && (await readPatroniNode(nuwa, 'initialize')) === '')
    return await createDatabase({ ...context, directory: NEW, signal: new AbortController().signal }, host);
  if (host.control.every(({ name }) => name === host.member.name)) {
    const why = `the cluster's database is missing from ${home.real}, and no other host has a copy`;
    throw new ClusterError('NoPostgres', `${why}. Put the directory back, or restore a backup into a new cluster`);
  }
  if (names.includes(INCOMPLETE)) await removeFromHome(home, POSTGRES_VERSION);
  else if (names.includes(String(POSTGRES_VERSION))) await rename(home.at(POSTGRES_VERSION), home.at(INCOMPLETE));
}

/** The locale and the owner's rights are those of a local cluster. The locale C depends on no library, so all hosts sort alike. */
async function createDatabase(files: DataDirectory, { layout }: Host): Promise<void> {
  const password = (user: string): string => `password '${verifierOf(postgresPassword(layout, user))}'`;
  await runInitdb(files, POSTGRES_VERSION, 'C');
  await withPrivatePostgres(files, SETTINGS, async (socket) => {
    // Every new database inherits it from the template.
    await withSql(socket, (sql) => sql.unsafe(LOGIN_BARRIER), 'template1');
    await withSql(socket, async (sql) => {
      await sql.unsafe(`alter role ${ADMIN} ${password(ADMIN)}`);
      await sql.unsafe(`create role ${REPLICATOR} login replication ${password(REPLICATOR)}`);
      await sql.unsafe(`create role ${OWNER} login superuser ${password(OWNER)}`);
      await sql.unsafe(`create database ${OWNER} owner ${OWNER}`);
    });
  });
  await commitDataDirectory(files, POSTGRES_VERSION);
}
