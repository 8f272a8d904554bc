/** Gives an application a quota group's secret, a bucket or a table. Each binding makes a new configuration, which the next rollout uses. */
import type { z } from 'zod';
import { inTransaction, isDatabaseUnavailable } from '../../base/database.ts';
import type { Implementation } from '../../kuafu/contract.ts';
import type { Caller } from '../../kuafu/guard-contract.ts';
import { assertMay, implement, unavailableWhile } from '../../kuafu/server.ts';
import { bindAccessKey, findGroupSecret, type SecretsContext } from '../../secrets/client.ts';
import { BUCKET_VARIABLE, bindingPermissions, groupResource, type Permission, TABLE_VARIABLE } from '../../secrets/contract.ts';
import { dayuBindingsService } from '../bindings-contract.ts';
import { boundSecrets } from '../tables.ts';
import type { MasterContext } from './context.ts';
import { changeConfiguration, configure } from './ops/configure.ts';
import { assertApplication, configurationOf } from './store.ts';

type Request<Name extends keyof typeof dayuBindingsService.methods> = z.output<(typeof dayuBindingsService.methods)[Name]['request']>;

export function implementBindings(context: MasterContext, secrets: SecretsContext): Implementation {
  const guard = unavailableWhile(isDatabaseUnavailable, 'Postgres');
  return implement(dayuBindingsService, {
    bindSecret: (request, { caller }) => guard(() => bindSecret(context, secrets, request, caller))(request),
    bindResources: (request, { caller }) => guard(() => bindResources(context, secrets, request, caller))(request),
  });
}

async function bindSecret(
  context: MasterContext,
  { cluster, store }: SecretsContext,
  { application, variable, group, name, user }: Request<'bindSecret'>,
  caller: Caller,
): Promise<Record<string, never>> {
  assertPermitted(caller, [{ operation: 'run', resource: groupResource({ group }, cluster) }]);
  return await inTransaction(context.db, async (tx) => {
    const found = await findGroupSecret(store, tx, { group, name });
    await changeConfiguration(context, tx, { application, values: {}, secrets: { [variable]: found.value }, user });
    const source = { quotaGroup: found.group, name };
    await tx
      .insert(boundSecrets)
      .values({ application, variable, ...source })
      .onConflictDoUpdate({ target: [boundSecrets.application, boundSecrets.variable], set: source });
    return {};
  });
}

/** An application has one access key, so binding a bucket keeps the table that is bound already, and the other way round. */
async function bindResources(
  context: MasterContext,
  secretsContext: SecretsContext,
  { application, endpoints, user, binding: wanted }: Request<'bindResources'>,
  caller: Caller,
): Promise<{ variables: string[] }> {
  await assertApplication(context.db, application);
  const { values } = await configurationOf(context.db, application);
  const binding = { bucket: wanted.bucket ?? values[BUCKET_VARIABLE], table: wanted.table ?? values[TABLE_VARIABLE] };
  assertPermitted(caller, bindingPermissions(binding, secretsContext.cluster));
  const { env, secrets } = await bindAccessKey(secretsContext, { owner: `app:${application}`, ...binding, endpoints, user });
  await configure(context, { application, values: env, secrets, user });
  return { variables: Object.keys({ ...env, ...secrets }).sort() };
}

function assertPermitted(caller: Caller, permissions: readonly Permission[]): void {
  for (const { operation, resource } of permissions) assertMay(caller, operation, resource);
}
