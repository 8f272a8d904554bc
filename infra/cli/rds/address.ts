/** Builds the connection URLs and password files of an RDS database. Clients connect through the router. */

import { existsSync, mkdirSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { connectionUrl, DatabaseRecords, type Login, passwordOf, readKey } from '../../../services/rds/client.ts';
import { ADMIN } from '../../../services/rds/contract.ts';
import { failoverUrl } from '../../../services/rds/login.ts';
import type { ClusterConnection } from '../../connect/cluster.ts';
import { teamsOf } from '../../connect/ownership.ts';
import type { ClusterInfo } from '../../directory/cluster-file.ts';
import { writePrivateFile } from '../../directory/private-file.ts';
import { say } from '../../terminal/action.ts';
import type { VerbOptions } from '../../terminal/answer.ts';

export function routerHost({ router }: ClusterInfo): string {
  if (!router)
    throw new Error(
      'clients reach databases through the router, and cluster.json names none; see "Use the cluster" in docs/roles-by-hand.md',
    );
  return router.http.slice(0, router.http.lastIndexOf(':'));
}

/** Looks up the host and password for a database. @param user defaults to the owner, who has the database's name */
export async function databaseLogin(connection: ClusterConnection, name: string, user = name): Promise<Login> {
  const { cluster, nuwa, team } = connection;
  const database = await new DatabaseRecords(nuwa).get(name);
  if (user !== ADMIN && !Object.hasOwn(database.users, user))
    throw new Error(`${name} has no user ${user}; its users are ${[...Object.keys(database.users), ADMIN].join(', ')}`);
  // Postgres would only tell the client that pg_hba.conf has no entry for it.
  if (user !== ADMIN && database.state !== 'open')
    say(`warning: ${name} refuses connections, because its state is "${database.state}"; see: feitian rds status ${name}`);
  const password = team
    ? (await teamsOf(connection).databasePassword({ database: name, user })).password
    : passwordOf(await readKey(nuwa, database.id), database, user);
  const tls = cluster.secure ? { caFile: cluster.temporal.ca } : undefined;
  return { database, host: routerHost(cluster), hosts: cluster.hosts, tls, user, password };
}

export interface Address {
  name: string;
  url: string;
  readUrl: string;
  /** A file with only the password, readable only by its owner. */
  passwordFile: string;
}

export const passwordsDirectory = (dir: string, database: string): string => resolve(dir, 'keys', 'databases', database);
export const passwordPath = (dir: string, database: string, user: string): string =>
  join(passwordsDirectory(dir, database), `${user}.password`);

/** Builds the connection URLs. Also writes the password file if `--json` prints its path, or if it already exists. */
export function databaseAddress(login: Login, { dir, json, allHosts }: VerbOptions & { allHosts?: boolean }): Address {
  const { database, user, password } = login;
  const passwordFile = passwordPath(dir, database.name, user);
  if (json || existsSync(passwordFile)) {
    mkdirSync(passwordsDirectory(dir, database.name), { recursive: true, mode: 0o700 });
    writePrivateFile(passwordFile, password);
  }
  const urlOf = allHosts ? failoverUrl : connectionUrl;
  return { name: database.name, url: urlOf(login), readUrl: urlOf(login, database.readPort), passwordFile };
}
