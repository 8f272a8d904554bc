import { resolve } from 'node:path';
import type { ClusterInfo } from '../cluster/cluster-file.ts';

/** The certificate of a command: the one from the environment, as for roles, or else that of the cluster. */
export function commandCertificate(cluster?: Pick<ClusterInfo, 'tls'>): ClusterInfo['tls'] {
  const { FEITIAN_TLS_CERTIFICATE: certificate, FEITIAN_TLS_KEY: key } = process.env;
  if (certificate && key) return { certificateFile: resolve(certificate), keyFile: resolve(key) };
  return cluster?.tls;
}

let used: string | undefined;

/** Switches this process to TLS. The certificate is reloaded from its files, where others renew it, so that a command can run for days. */
export async function useCommandTls(cluster?: Pick<ClusterInfo, 'tls'>): Promise<void> {
  const files = commandCertificate(cluster);
  if (!files || used === files.certificateFile) return;
  const [{ openCertificateKeeper }, { useMachineTls }] = await Promise.all([
    import('../../services/zhongkui/client.ts'),
    import('../../services/kuafu/client.ts'),
  ]);
  // Nobody has to close it, because it does not keep the process alive.
  useMachineTls(await openCertificateKeeper({ files }));
  used = files.certificateFile;
}
