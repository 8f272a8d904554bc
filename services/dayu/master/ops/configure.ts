import { and, eq, inArray } from 'drizzle-orm';
import { inTransaction, type Queryable } from '../../../base/database.ts';
import { KuafuError } from '../../../kuafu/contract.ts';
import type { Configuration } from '../../contract.ts';
import { seal, unseal } from '../../secrets/seal.ts';
import { boundSecrets, configurations } from '../../tables.ts';
import type { MasterContext, Reply, Request } from '../context.ts';
import { assertApplication, configurationOf, withoutSecrets } from '../store.ts';

/** Enough for a dozen keys and certificates. Secrets are part of each rollout's workflow history, whose size is limited. */
const SECRETS_BYTES_MAX = 64 * 1024;

/**
 * Changes an application's variables and secrets. A name is either a plain value or a secret: setting it as one removes the other. If no value
 * changes, no new version is created, so a retry after a lost reply has no effect. A variable that is changed here no longer follows a quota group's secret.
 */
export function configure(context: MasterContext, request: Request<'configure'>): Promise<Reply<'configure'>> {
  const { application, values, secrets } = request;
  const replaced = [...Object.keys(values).filter((name) => values[name] !== null), ...Object.keys(secrets ?? {})];
  return inTransaction(context.db, async (tx) => {
    await tx.delete(boundSecrets).where(and(eq(boundSecrets.application, application), inArray(boundSecrets.variable, replaced)));
    return await changeConfiguration(context, tx, request);
  });
}

export async function changeConfiguration(
  { log, secretKey }: MasterContext,
  tx: Queryable,
  request: Request<'configure'>,
): Promise<Configuration> {
  const { application, user, secrets: newSecrets = {} } = request;
  assertUsable({ ...request.values, ...newSecrets });
  const key = await secretKey();
  await assertApplication(tx, application, { lock: true });
  const current = await configurationOf(tx, application);
  const values = { ...current.values };
  const secrets = { ...current.secrets };
  for (const [name, value] of Object.entries(request.values)) {
    if (value === null) delete values[name];
    else {
      values[name] = value;
      delete secrets[name];
    }
  }
  for (const [name, text] of Object.entries(newSecrets)) {
    if (text === null) delete secrets[name];
    else {
      const secretId = { application, name };
      // Compare the plain text, because each encryption gives a different ciphertext.
      if (secrets[name] === undefined || unseal(key, secretId, secrets[name]) !== text) secrets[name] = seal(key, secretId, text);
      delete values[name];
    }
  }
  if (isSame(values, current.values) && isSame(secrets, current.secrets ?? {})) return withoutSecrets(current);
  assertSize(secrets);
  const version = current.version + 1;
  const next: Configuration = { version, values, ...(Object.keys(secrets).length > 0 ? { secrets } : {}) };
  await tx.insert(configurations).values({ application, by: user, ...next });
  const names = [...Object.keys(request.values), ...Object.keys(newSecrets)];
  log.info({ application, version, user, names }, 'configuration.changed');
  return withoutSecrets(next);
}

/** Rejects NUL bytes: a process can't be started with such a variable, and Node's error message would reveal its value. */
function assertUsable(changes: Record<string, string | null>): void {
  const bad = Object.keys(changes).find((name) => changes[name]?.includes('\0'));
  if (bad !== undefined)
    throw new KuafuError('InvalidRequest', `the value of ${bad} has a NUL byte, which no environment variable can hold`);
}

function assertSize(secrets: Record<string, string>): void {
  const bytes = Object.values(secrets).reduce((sum, sealed) => sum + sealed.length, 0);
  if (bytes > SECRETS_BYTES_MAX)
    throw new KuafuError('InvalidRequest', `the secrets of an application can have ${SECRETS_BYTES_MAX} bytes encrypted, not ${bytes}`);
}

function isSame(a: Record<string, string>, b: Record<string, string>): boolean {
  const names = Object.keys(a);
  return names.length === Object.keys(b).length && names.every((name) => a[name] === b[name]);
}
