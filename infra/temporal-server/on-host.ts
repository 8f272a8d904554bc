/** How a host runs the role `temporal`, and how its other roles reach Temporal. */
import { existsSync } from 'node:fs';
import { mkdir, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { replaceFile } from '../../services/base/replace-file.ts';
import { PORTS } from '../../services/hosts/contract.ts';
import type { TemporalConfig } from '../../services/roles/config-contract.ts';
import type { Host } from '../directory/host-file.ts';
import type { ClusterLayout } from '../directory/layout.ts';
import { ensureServerPrograms, ensureUiServer } from '../setup/temporal-server.ts';
import { checkFrontend, type TlsFiles } from './health.ts';

/** All servers have this name in their certificate, because a client does not know which one the balancer chooses. */
const SERVER_NAME = 'temporal.feitian.internal';

const secretFiles = ({ keys }: ClusterLayout): Record<'ca' | 'server' | 'client', string> => ({
  server: join(keys, 'control', 'temporal-server.pem'),
  client: join(keys, 'shared', 'temporal-client.pem'),
  ca: join(keys, 'shared', 'temporal-ca.pem'),
});

const namespaceOf = ({ variables }: Pick<Host, 'variables'>): string => variables.TEMPORAL_NAMESPACE || 'default';

/** Finds or fetches the programs. Errors: NoTemporal. */
export async function prepareTemporalHost(): Promise<void> {
  await ensureServerPrograms();
  await ensureUiServer();
}

/** Keeps a complete set of files. The authority's file is written last, so an interrupted call never leaves a mixed set. */
export async function createTemporalSecrets(layout: ClusterLayout): Promise<void> {
  const files = secretFiles(layout);
  if (Object.values(files).every((file) => existsSync(file))) return;
  const { createCertificates } = await import('./certificates.ts');
  const texts = await createCertificates(SERVER_NAME);
  await rm(files.ca, { force: true });
  for (const name of ['server', 'client', 'ca'] as const) {
    await mkdir(dirname(files[name]), { recursive: true, mode: 0o700 });
    await replaceFile(files[name], texts[name]);
  }
}

export function temporalEnv(host: Host): Record<string, string> {
  const { server, ca } = secretFiles(host.layout);
  return {
    FEITIAN_TEMPORAL_LISTEN: `${host.member.address}:${PORTS.temporal}`,
    FEITIAN_TEMPORAL_METRICS: `${host.member.address}:${PORTS.temporalMetrics}`,
    FEITIAN_TEMPORAL_UI_LISTEN: `127.0.0.1:${PORTS.temporalUi}`,
    FEITIAN_TEMPORAL_CERTIFICATE: server,
    FEITIAN_TEMPORAL_CA: ca,
    TEMPORAL_NAMESPACE: namespaceOf(host),
  };
}

/** Full access to Temporal through the host's balancer, without the gate. */
export function temporalClientConfig(host: Pick<Host, 'layout' | 'variables'>): TemporalConfig & { tls: TlsFiles } {
  const { client, ca } = secretFiles(host.layout);
  return {
    address: `127.0.0.1:${PORTS.temporalBalanced}`,
    namespace: namespaceOf(host),
    tls: { certFile: client, keyFile: client, caFile: ca, serverName: SERVER_NAME },
  };
}

export function temporalClientEnv(host: Pick<Host, 'layout' | 'variables'>): Record<string, string> {
  const { address, namespace, tls } = temporalClientConfig(host);
  return {
    TEMPORAL_ADDRESS: address,
    TEMPORAL_NAMESPACE: namespace,
    // Root's own profile for the `temporal` command must not apply.
    TEMPORAL_CONFIG_FILE: '/dev/null',
    TEMPORAL_TLS: 'true',
    TEMPORAL_TLS_CLIENT_CERT_PATH: tls.certFile,
    TEMPORAL_TLS_CLIENT_KEY_PATH: tls.keyFile,
    TEMPORAL_TLS_SERVER_CA_CERT_PATH: tls.caFile,
    TEMPORAL_TLS_SERVER_NAME: tls.serverName,
  };
}

/** Throws unless the server of the control host with this IP address can serve. */
export async function checkTemporalServer(host: Host, address: string, timeoutMs?: number): Promise<void> {
  await checkFrontend(`${address}:${PORTS.temporal}`, temporalClientConfig(host).tls, timeoutMs);
}
