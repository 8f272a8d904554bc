import { and, eq } from 'drizzle-orm';
import type { Queryable } from '../../base/database.ts';
import type { SecretsContext } from '../../secrets/client.ts';
import { unseal } from '../secrets/seal.ts';
import { boundSecrets } from '../tables.ts';
import type { MasterContext } from './context.ts';
import { changeConfiguration } from './ops/configure.ts';
import { configurationOf } from './store.ts';

/** Lets the secret store read the secrets of applications, and update those that are bound to a quota group's secret. */
export function applicationSecrets(context: MasterContext): SecretsContext['applications'] {
  // The order is that in which applications are locked.
  const bindingsOf = (tx: Queryable, { group, name }: { group: string; name: string }) =>
    tx
      .select()
      .from(boundSecrets)
      .where(and(eq(boundSecrets.quotaGroup, group), eq(boundSecrets.name, name)))
      .orderBy(boundSecrets.application)
      .for('update');
  return {
    async read(application) {
      const [{ secrets = {} }, key] = await Promise.all([configurationOf(context.db, application), context.secretKey()]);
      return new Map(Object.entries(secrets).map(([name, sealed]) => [name, unseal(key, { application, name }, sealed)]));
    },
    boundTo: async (tx, secret) => [...new Set((await bindingsOf(tx, secret)).map(({ application }) => application))],
    async update(tx, secret, user) {
      for (const { application, variable } of await bindingsOf(tx, secret))
        await changeConfiguration(context, tx, { application, values: {}, secrets: { [variable]: secret.value }, user });
    },
  };
}
