/** The RPC methods `missing` and `read`, which resolve a job's references to the secrets of quota groups, apps and bindings. */

import type { SecretsContext } from '../context.ts';
import { parseAppReference, secretReference } from '../contract.ts';
import { groupOwner, visibleGroups } from '../core/owners.ts';
import { unknownSecrets, unreadableSecret } from '../core/read-errors.ts';
import { isConnectionReference, urlOfConnection } from './connections.ts';

interface References {
  group: string;
  names: string[];
}

/** The credentials of bindings count as missing, so that a job gets them only through `bind`, whose permissions are checked. */
export async function missing(context: SecretsContext, request: References): Promise<{ names: string[] }> {
  const found = await resolve(context, request);
  return { names: [...new Set(request.names)].filter((name) => !found.has(name) || !secretReference.safeParse(name).success) };
}

export async function read(context: SecretsContext, request: References): Promise<{ values: Record<string, string> }> {
  const found = await resolve(context, request);
  const unknown = request.names.filter((name) => !found.has(name));
  if (unknown.length > 0) throw unknownSecrets(request.group, unknown);
  const values: Record<string, string> = {};
  for (const [name, value] of found) {
    if (value === undefined) throw unreadableSecret(name);
    values[name] = isConnectionReference(name) ? await urlOfConnection(context, name, value) : value;
  }
  return { values };
}

/** The values of the references that exist. An unreadable value is undefined, and still hides the secret of a group above. */
async function resolve(
  { db, store, applications }: SecretsContext,
  { group, names }: References,
): Promise<Map<string, string | undefined>> {
  const found = new Map<string, string | undefined>();
  for (const each of visibleGroups(group).reverse())
    for (const [name, value] of await store.read(db, groupOwner(each), names)) found.set(name, value);
  const byApplication = new Map<string, Map<string, string | undefined>>();
  for (const reference of names) {
    const secret = parseAppReference(reference);
    if (!secret) continue;
    const values = byApplication.get(secret.application) ?? (await applications.read(secret.application));
    byApplication.set(secret.application, values);
    if (values.has(secret.name)) found.set(reference, values.get(secret.name));
  }
  return found;
}
