/** The secrets that people set for quota groups. */

import { inTransaction, type Queryable } from '../../base/database.ts';
import { KuafuError } from '../../kuafu/contract.ts';
import type { Caller } from '../../kuafu/guard-contract.ts';
import { callerMay } from '../../kuafu/guard-contract.ts';
import type { SecretsContext } from '../context.ts';
import { GROUP_SECRETS_MAX, groupResource, type SecretEntry, SecretsError, secretName, VALUE_BYTES_MAX } from '../contract.ts';
import { groupOwner, visibleGroups } from '../core/owners.ts';
import { unknownSecrets, unreadableSecret } from '../core/read-errors.ts';
import type { SecretStore } from '../store.ts';

interface GroupSecret {
  group: string;
  name: string;
}

export async function set(
  { db, store, applications, log }: SecretsContext,
  { group, name, value }: GroupSecret & { value: string },
  caller: Caller,
): Promise<{ applications: string[] }> {
  assertUsable(name, value);
  const owner = groupOwner(group);
  const bound = await inTransaction(db, async (tx) => {
    await store.lock(tx, owner);
    const others = (await ownSecrets(store, tx, group)).filter((each) => each.name !== name);
    if (others.length >= GROUP_SECRETS_MAX)
      throw new SecretsError('TooManySecrets', `the quota group ${group} has ${GROUP_SECRETS_MAX} secrets; remove one first`);
    await store.write(tx, { owner, name }, value, caller.name);
    await applications.update(tx, { group, name, value }, caller.name);
    return await applications.boundTo(tx, { group, name });
  });
  log.info({ group, name, by: caller.name }, 'secret.set');
  return { applications: bound };
}

function assertUsable(name: string, value: string): void {
  const invalid = (problem: string): SecretsError => new SecretsError('InvalidSecret', `the value of ${name} ${problem}`);
  if (value === '') throw invalid('is empty');
  if (value.includes('\0')) throw invalid('has a NUL byte, which no environment variable can hold; encode it, for example with base64');
  if (Buffer.byteLength(value) > VALUE_BYTES_MAX) throw invalid(`has more than ${VALUE_BYTES_MAX} bytes`);
}

export async function remove(
  { db, store, applications, log }: SecretsContext,
  secret: GroupSecret,
  caller: Caller,
): Promise<Record<string, never>> {
  const { group, name } = secret;
  const owner = groupOwner(group);
  await inTransaction(db, async (tx) => {
    await store.lock(tx, owner);
    const bound = await applications.boundTo(tx, secret);
    if (bound.length > 0)
      throw new SecretsError(
        'SecretInUse',
        `${name} is bound to ${bound.join(', ')}; remove it there first, for example: feitian secret remove ${name} --app ${bound[0]}`,
      );
    if (!(await store.remove(tx, { owner, name })))
      throw new SecretsError('UnknownSecret', `the quota group ${group} has no secret ${name} of its own`, { details: { names: [name] } });
  });
  log.info({ group, name, by: caller.name }, 'secret.removed');
  return {};
}

export async function list(context: SecretsContext, request: { group: string }, caller: Caller): Promise<{ secrets: SecretEntry[] }> {
  return { secrets: await listVisible(context, request, caller, ownSecrets) };
}

/** The entries of a group and of those above it, the nearest one for each name. */
export async function listVisible<Entry extends SecretEntry>(
  { cluster, db, store }: SecretsContext,
  request: { group: string },
  caller: Caller,
  listOwn: (store: SecretStore, tx: Queryable, group: string) => Promise<Entry[]>,
): Promise<Entry[]> {
  const resource = groupResource(request, cluster);
  if (!callerMay(caller, 'run', resource) && !callerMay(caller, 'write', resource))
    throw new KuafuError('PermissionDenied', `${caller.name} may neither run nor write ${resource}`);
  const nearest = new Map<string, Entry>();
  for (const group of visibleGroups(request.group).reverse())
    for (const secret of await listOwn(store, db, group)) nearest.set(secret.name, secret);
  return [...nearest.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
}

/** A group's secrets without its connections and the credentials of its bindings. */
async function ownSecrets(store: SecretStore, tx: Queryable, group: string): Promise<SecretEntry[]> {
  return (await store.list(tx, [groupOwner(group)]))
    .filter(({ name }) => secretName.safeParse(name).success)
    .map(({ name, updatedAt, updatedBy }) => ({ name, group, updatedAtMs: updatedAt.getTime(), updatedBy }));
}

/** Finds the secret that a group sees, and keeps it unchanged until the transaction ends. Errors: UnknownSecret, UnreadableSecret. */
export async function findGroupSecret(store: SecretStore, tx: Queryable, secret: GroupSecret): Promise<GroupSecret & { value: string }> {
  const { name } = secret;
  for (const group of visibleGroups(secret.group)) {
    await store.lock(tx, groupOwner(group));
    const values = await store.read(tx, groupOwner(group), [name]);
    if (!values.has(name)) continue;
    const value = values.get(name);
    if (value === undefined) throw unreadableSecret(name);
    return { group, name, value };
  }
  throw unknownSecrets(secret.group, [name]);
}
