/** The connections of quota groups. Each is one secret, whose value is a `StoredConnection` as JSON. */

import { inTransaction, type Queryable } from '../../base/database.ts';
import { type Connection, connectionReference, DATABASE_SLOTS_DEFAULT, kindOfUrl } from '../../connections/contract.ts';
import type { Caller } from '../../kuafu/guard-contract.ts';
import { assertMay } from '../../kuafu/server.ts';
import { DatabaseRecords } from '../../rds/client.ts';
import type { SecretsContext } from '../context.ts';
import { bindingPermissions, type ConnectionChange, GROUP_SECRETS_MAX, SecretsError } from '../contract.ts';
import { groupOwner } from '../core/owners.ts';
import type { SecretStore } from '../store.ts';
import { databaseUrl } from './bind.ts';
import { listVisible } from './groups.ts';

interface StoredConnection {
  url?: string | undefined;
  /** The id keeps a later database of the same name, which may be another team's, out of reach. */
  database?: { name: string; id: string } | undefined;
  slots?: number | undefined;
  rate?: string | undefined;
}

const PREFIX = connectionReference('');
export const isConnectionReference = (reference: string): boolean => reference.startsWith(PREFIX);

export async function setConnection(context: SecretsContext, change: ConnectionChange, caller: Caller): Promise<Connection> {
  const { db, store, log } = context;
  const { group, name } = change;
  const id = { owner: groupOwner(group), name: connectionReference(name) };
  const target = await targetOf(context, change, caller);
  const connection = await inTransaction(db, async (tx) => {
    await store.lock(tx, id.owner);
    const { slots, rate, ...earlier }: StoredConnection = JSON.parse((await store.read(tx, id.owner, [id.name])).get(id.name) ?? '{}');
    const limits = { slots: change.slots ?? slots, rate: change.rate === null ? undefined : (change.rate ?? rate) };
    await store.write(tx, id, JSON.stringify({ ...(target ?? earlier), ...limits }), caller.name);
    const own = await ownConnections(store, tx, group);
    if (own.length > GROUP_SECRETS_MAX)
      throw new SecretsError('TooManySecrets', `the quota group ${group} has ${GROUP_SECRETS_MAX} connections; remove one first`);
    return own.find((each) => each.name === name)!;
  });
  log.info({ group, name, by: caller.name }, 'connection.set');
  return connection;
}

async function targetOf(
  { cluster, nuwa }: SecretsContext,
  { url, database }: ConnectionChange,
  caller: Caller,
): Promise<StoredConnection | undefined> {
  if (url !== undefined && !kindOfUrl(url))
    throw new SecretsError('InvalidSecret', 'the URL of a connection must begin with postgresql://, mysql://, mariadb:// or s3://');
  if (database === undefined) return url === undefined ? undefined : { url };
  for (const { operation, resource } of bindingPermissions({ database }, cluster)) assertMay(caller, operation, resource);
  const found = await new DatabaseRecords(nuwa).find(database);
  if (!found) throw new SecretsError('UnknownResource', `there is no database ${database}; see: feitian rds ls`);
  return { database: { name: database, id: found.id } };
}

export async function removeConnection(
  { db, store, log }: SecretsContext,
  { group, name }: ConnectionChange,
  caller: Caller,
): Promise<Record<string, never>> {
  if (!(await store.remove(db, { owner: groupOwner(group), name: connectionReference(name) })))
    throw new SecretsError('UnknownSecret', `the quota group ${group} has no connection ${name} of its own`);
  log.info({ group, name, by: caller.name }, 'connection.removed');
  return {};
}

export async function listConnections(
  context: SecretsContext,
  request: { group: string },
  caller: Caller,
): Promise<{ connections: Connection[] }> {
  return { connections: await listVisible(context, request, caller, ownConnections) };
}

async function ownConnections(store: SecretStore, tx: Queryable, group: string): Promise<Connection[]> {
  const stored = (await store.list(tx, [groupOwner(group)])).filter(({ name }) => isConnectionReference(name));
  const values = await store.read(
    tx,
    groupOwner(group),
    stored.map(({ name }) => name),
  );
  return stored.map(({ name, updatedAt, updatedBy }) => {
    const { url, database, slots, rate }: StoredConnection = JSON.parse(values.get(name) ?? '{}');
    const kind = database ? 'postgres' : kindOfUrl(url ?? '');
    return {
      name: name.slice(PREFIX.length),
      group,
      kind,
      address: database ? `${database.name} in RDS` : url && addressOf(url),
      slots: slots ?? (kind === 's3' ? undefined : DATABASE_SLOTS_DEFAULT),
      rate,
      updatedAtMs: updatedAt.getTime(),
      updatedBy,
    };
  });
}

/** Empty if an unescaped character makes it unclear where the credentials end. */
const addressOf = (url: string): string => /^\w+:\/\/(?:[^?#]*@)?([^?#@]*)[^@]*$/.exec(url)?.[1] ?? '';

/** The URL in a connection's secret. A database of RDS has its current password and address. Errors: UnknownSecret. */
export async function urlOfConnection(context: SecretsContext, reference: string, value: string): Promise<string> {
  const { url, database }: StoredConnection = JSON.parse(value);
  const name = reference.slice(PREFIX.length);
  const refuse = (problem: string): never => {
    throw new SecretsError('UnknownSecret', `the connection ${name} ${problem}; see: feitian connection set --help`);
  };
  if (!database) return url ?? refuse('has no URL');
  if ((await new DatabaseRecords(context.nuwa).find(database.name))?.id !== database.id)
    refuse(`is to the database ${database.name}, which was deleted`);
  return databaseUrl(context, database.name, await context.endpoints());
}
