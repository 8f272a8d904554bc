import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { authorityFiles } from '../../services/zhongkui/client.ts';
import type { ClusterLayout } from '../directory/layout.ts';
import { readSecureSettings, writeSecureSettings } from '../directory/secure-file.ts';
import { ClusterError } from '../errors.ts';
import type { ClusterShape } from './options.ts';
import { probeIsolation } from './sandbox.ts';

/**
 * TLS in a local cluster: its own certificate authority, which runs as a role, and one certificate for this host. A cluster uses TLS if its directory
 * has a certificate authority. It cannot switch between TCP and TLS, because Nuwa's log contains the servers' addresses with their scheme.
 */

/** Host name in the certificate. With ADDRESSES, it covers all three ways to reach the loopback interface. */
const HOST_NAME = 'localhost';
const ADDRESSES = ['127.0.0.1', '::1'];

/** Whether the cluster in this directory uses TLS. Errors: BadConfig, if TLS is `wanted` for a cluster that was created without it. */
export function resolveTls(layout: ClusterLayout, wanted: boolean | undefined): boolean {
  if (existsSync(join(authorityFiles(layout.dataOf('zhongkui')).authority, 'authority.json'))) return true;
  if (wanted && existsSync(layout.nuwaFile))
    throw new ClusterError(
      'BadConfig',
      `the cluster in ${layout.dir} was made without TLS, which cannot be changed: make another one with --dir, move its data to a secure one with "feitian backup" and "feitian restore --secure", or delete this one and all its data with "feitian down --delete-data" and start again`,
    );
  return wanted ?? false;
}

/** Completes the options of a start with those that the cluster keeps, and stores changed ones. Errors: BadConfig. */
export async function resolveSecurity(layout: ClusterLayout, shape: ClusterShape): Promise<ClusterShape> {
  const stored = readSecureSettings(layout);
  if (!stored && !shape.secure) {
    if (shape.certificate) throw new ClusterError('BadConfig', '--certificate needs --secure');
    return { ...shape, tls: resolveTls(layout, shape.tls) };
  }
  const tls = resolveTls(layout, true);
  if (shape.certificate) await (await import('../security/own-certificate.ts')).readOwnCertificate(shape.certificate, Date.now());
  const certificate = (shape.certificate ?? stored?.certificate) || undefined;
  if (!stored || shape.certificate !== undefined) writeSecureSettings(layout, { certificate });
  const isolation = shape.isolation ?? (await probeIsolation(layout));
  const fence = shape.fence || (!isolation.noSandbox && !shape.storageOnly);
  // The gate proves every submitter. A backup may be verified on a host that lacks the user's certificate.
  return {
    ...shape,
    tls,
    secure: true,
    requireSubmitter: false,
    isolation,
    fence,
    certificate: shape.storageOnly ? undefined : certificate,
  };
}

/** Ensures that this host has a valid certificate. Call it regularly, for cases that the processes' own renewal misses, such as a suspended host. */
export async function ensureHostCertificate({ dataOf, machine: files }: ClusterLayout, cluster: string): Promise<void> {
  // Imported lazily, because it is slow to load and most clusters have no TLS.
  const { ensureLocalCertificate } = await import('../security/local-certificate.ts');
  await ensureLocalCertificate({ directory: dataOf('zhongkui'), cluster, machine: HOST_NAME, addresses: ADDRESSES, files });
}
