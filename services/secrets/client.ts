/** The interface of the secret store for other modules: an RPC client for jobs, and direct access for roles that have the database. */

import { hasCode } from '../base/errors.ts';
import type { Connection } from '../connections/contract.ts';
import { DAYU_MASTER_SERVICE } from '../dayu/contract.ts';
import type { Implementation, KuafuClient, ServiceClient } from '../kuafu/contract.ts';
import type { NuwaClient } from '../nuwa/contract.ts';
import type { SecretsContext } from './context.ts';
import { type Bound, type GrantedBinding, secretsService } from './contract.ts';
import type { SecretStore } from './store.ts';

export type { SecretsContext } from './context.ts';
export { createMask, type Mask, type MaskStream } from './core/mask.ts';
export { ensureSecretKey, SECRET_KEY_PATH } from './key.ts';
export type { SecretStore } from './store.ts';

/** The secret store as jobs use it. `group` is the job's quota group. */
export interface Secrets {
  /** Which of the references in a document have no value. For the worker. A reference that `bind` has returned counts as missing. */
  missing(group: string, names: readonly string[]): Promise<string[]>;
  /** The values by reference. For Tubo and the worker. Errors: UnknownSecret, UnreadableSecret. */
  read(group: string, names: readonly string[]): Promise<Record<string, string>>;
  /** Stores the current credentials of the resources. For the worker, which checks `bindingPermissions`. Errors: UnknownResource, CannotBind. */
  bind(group: string, binding: GrantedBinding): Promise<Bound>;
  connections(group: string): Promise<Connection[]>;
}

export const secretsClient = (kuafu: KuafuClient, cluster: string): ServiceClient<typeof secretsService> =>
  kuafu.service(secretsService, `nuwa://${cluster}/${DAYU_MASTER_SERVICE}/`);

export function connectSecrets(kuafu: KuafuClient, cluster: string): Secrets {
  const service = secretsClient(kuafu, cluster);
  // A job without secrets makes no call, so it runs while the store is down.
  return {
    missing: async (group, names) => (names.length === 0 ? [] : (await service.missing({ group, names: [...names] })).names),
    read: async (group, names) => (names.length === 0 ? {} : (await service.read({ group, names: [...names] })).values),
    bind: (group, binding) => service.bind({ group, binding }),
    connections: async (group) => (await service.listConnections({ group })).connections,
  };
}

/** The values to mask. A secret that was removed or can't be decrypted is left out, so that it fails only the tasks that name it. */
export async function readExisting(secrets: Pick<Secrets, 'read'>, group: string, names: readonly string[]): Promise<string[]> {
  try {
    return Object.values(await secrets.read(group, names));
  } catch (error) {
    if (!hasCode(error, 'UnknownSecret', 'UnreadableSecret')) throw error;
    return names.length === 1 ? [] : (await Promise.all(names.map((name) => readExisting(secrets, group, [name])))).flat();
  }
}

// The functions below are for roles with a database. They import lazily, so that Tubo does not load the Postgres driver.

/** Opens the store directly, so that a role can change its secrets and its own tables in one transaction. */
export const openSecretStore = async (nuwa: Pick<NuwaClient, 'get' | 'create'>): Promise<SecretStore> =>
  (await import('./store.ts')).createSecretStore(nuwa);

export const implementSecrets = async (context: SecretsContext): Promise<Implementation> =>
  (await import('./handlers.ts')).implementSecrets(context);

/** The variables with which an app reaches a bucket and a table, secrets in plain text. Errors: UnknownResource, CannotBind. */
export const bindAccessKey: typeof import('./ops/access-key.ts').bindAccessKey = async (...args) =>
  (await import('./ops/access-key.ts')).bindAccessKey(...args);

export const findGroupSecret: typeof import('./ops/groups.ts').findGroupSecret = async (...args) =>
  (await import('./ops/groups.ts')).findGroupSecret(...args);
