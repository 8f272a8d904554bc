import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { ClientConfigProfile } from '@temporalio/envconfig';
import type { TemporalConfig } from '../services/roles/config-contract.ts';
import { ClusterError } from './errors.ts';

export type Environment = Readonly<Record<string, string | undefined>>;

/**
 * Reads the Temporal settings from the environment like all Temporal SDKs and the CLI (`@temporalio/envconfig`): TEMPORAL_ADDRESS,
 * TEMPORAL_NAMESPACE, TEMPORAL_API_KEY, the TLS settings, and a file with profiles, whose values the variables override.
 *
 * An address from the file counts only if TEMPORAL_PROFILE or TEMPORAL_CONFIG_FILE is set. Otherwise a user's default profile for the `temporal`
 * command would decide where a local cluster has its jobs.
 *
 * Certificates that are given as text are stored in `pemDirectory`, because roles expect paths. @returns undefined if no address is set
 */
export async function temporalFromEnvironment(env: Environment, pemDirectory: string): Promise<TemporalConfig | undefined> {
  if (!env.TEMPORAL_ADDRESS && !env.TEMPORAL_PROFILE && !env.TEMPORAL_CONFIG_FILE) return undefined;
  const { address, namespace = 'default', apiKey, tls } = await readProfile(env);
  if (!address) return undefined;

  const pemFile = async (
    name: string,
    source: { path: string } | { data: string | Uint8Array } | undefined,
  ): Promise<string | undefined> => {
    if (!source) return undefined;
    if ('path' in source) return source.path;
    await mkdir(pemDirectory, { recursive: true, mode: 0o700 });
    await writeFile(join(pemDirectory, name), source.data, { mode: 0o600 });
    return join(pemDirectory, name);
  };
  const files = {
    certFile: await pemFile('client.pem', tls?.clientCert),
    keyFile: await pemFile('client-key.pem', tls?.clientKey),
    caFile: await pemFile('ca.pem', tls?.serverCACert),
    serverName: tls?.serverName,
  };
  const hasFiles = Object.values(files).some((value) => value !== undefined);
  const server = { address, namespace, ...(apiKey ? { apiKey } : {}) };
  if (tls ? !tls.disabled : apiKey) return { ...server, tls: hasFiles ? files : true };
  // Temporal's client uses TLS with an API key, unless it is told not to.
  return apiKey ? { ...server, tls: false } : server;
}

/** Errors: BadConfig. */
async function readProfile(env: Environment): Promise<ClientConfigProfile> {
  // Imported lazily, because it also loads the common code of the SDK.
  const { loadClientConfigProfile } = await import('@temporalio/envconfig');
  try {
    const overrideEnvVars = settingsOf(env);
    try {
      return loadClientConfigProfile({ overrideEnvVars });
    } catch (error) {
      // The SDK (1.24.0) fails in this way if the file has no profiles at all, such as /dev/null.
      if (!(error instanceof TypeError) || overrideEnvVars.TEMPORAL_PROFILE) throw error;
      return loadClientConfigProfile({ overrideEnvVars, disableFile: true });
    }
  } catch (cause) {
    throw new ClusterError('BadConfig', `the Temporal settings can't be read: ${(cause as Error).message}`, { cause });
  }
}

/**
 * The environment as the SDK expects it. Container setups often pass empty variables, which the SDK (1.24.0) treats as set: with an empty
 * TEMPORAL_TLS it would use no TLS. So they are dropped, except an empty API key, which overrides the profile's key.
 */
function settingsOf(env: Environment): Record<string, string> {
  const settings: Record<string, string> = {};
  for (const [name, value] of Object.entries(env)) if (value || (value === '' && name === 'TEMPORAL_API_KEY')) settings[name] = value;
  const tls = settings.TEMPORAL_TLS?.toLowerCase();
  if (tls === undefined) return settings;
  // The SDK would take any other word for "false", and send everything unencrypted.
  if (!['true', '1', 'false', '0'].includes(tls)) throw new Error(`TEMPORAL_TLS must be true or false, not ${settings.TEMPORAL_TLS}`);
  return { ...settings, TEMPORAL_TLS: tls };
}
