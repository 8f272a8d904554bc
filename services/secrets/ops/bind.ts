import { inTransaction } from '../../base/database.ts';
import type { Caller } from '../../kuafu/guard-contract.ts';
import { connectionUrl, DatabaseRecords, passwordOf, readKey } from '../../rds/client.ts';
import type { SecretsContext } from '../context.ts';
import { type Bound, DATABASE_VARIABLE, type Endpoints, type GrantedBinding, SecretsError } from '../contract.ts';
import { bindingReference, groupOwner } from '../core/owners.ts';
import { bindAccessKey } from './access-key.ts';

/** Stores the current credentials of a binding for a quota group. Each job binds anew, so it gets a changed password or address. */
export async function bind(
  context: SecretsContext,
  { group, binding }: { group: string; binding: GrantedBinding },
  caller: Caller,
): Promise<Bound> {
  const { db, store } = context;
  const { database, ...keyResources } = binding;
  const owner = groupOwner(group);
  const endpoints = await context.endpoints();
  const bound: Bound = { secrets: {}, env: {} };
  if (database !== undefined) {
    const [name, url] = [bindingReference({ database }, DATABASE_VARIABLE), await databaseUrl(context, database, endpoints)];
    await inTransaction(db, (tx) => store.write(tx, { owner, name }, url, caller.name));
    bound.secrets[DATABASE_VARIABLE] = name;
  }
  if (keyResources.bucket !== undefined || keyResources.table !== undefined) {
    const { env, secrets } = await bindAccessKey(context, { owner, ...keyResources, endpoints, user: caller.name });
    bound.env = env;
    for (const variable of Object.keys(secrets)) bound.secrets[variable] = bindingReference(keyResources, variable);
  }
  return bound;
}

/** The URL for the database's owner, who exists in no other database. */
export async function databaseUrl(
  { nuwa }: SecretsContext,
  name: string,
  { routerHost: host, databasesHaveTls }: Endpoints,
): Promise<string> {
  const database = await new DatabaseRecords(nuwa).find(name);
  if (!database) throw new SecretsError('UnknownResource', `there is no database ${name}; see: feitian rds ls`);
  if (host === undefined)
    throw new SecretsError('CannotBind', `clients reach the database ${name} through a router, and none runs at a fixed port`);
  const password = passwordOf(await readKey(nuwa, database.id), database, name);
  return connectionUrl({ database, host, user: name, password, tls: databasesHaveTls ? {} : undefined });
}
