import { resolve } from 'node:path';
import type { ClusterInfo } from '../directory/cluster-file.ts';

/** The TLS certificate that a `feitian` command uses: the one in the environment variables, as for roles, or else the cluster's. */
export function commandCertificate(cluster?: Pick<ClusterInfo, 'tls'>): ClusterInfo['tls'] {
  const { FEITIAN_TLS_CERTIFICATE: certificate, FEITIAN_TLS_KEY: key } = process.env;
  if (certificate && key) return { certificateFile: resolve(certificate), keyFile: resolve(key) };
  return cluster?.tls;
}

let activeCertificate: string | undefined;

/** Switches this process to TLS. The certificate is reloaded when another process renews its files, so a command can run for days. */
export async function useCommandTls(cluster?: Pick<ClusterInfo, 'tls'>): Promise<void> {
  const files = commandCertificate(cluster);
  if (!files || activeCertificate === files.certificateFile) return;
  const [{ openCertificateManager }, { useHostTls }] = await Promise.all([
    import('../../services/zhongkui/client.ts'),
    import('../../services/kuafu/client.ts'),
  ]);
  // The manager is never closed, because it does not keep the process alive.
  useHostTls(await openCertificateManager({ files }));
  activeCertificate = files.certificateFile;
}
