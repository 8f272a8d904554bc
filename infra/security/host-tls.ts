import type { Logger } from '../../services/base/log.ts';
import { useHostTls } from '../../services/kuafu/client.ts';
import type { Identity } from '../../services/kuafu/guard-contract.ts';
import { joinCluster } from '../../services/nuwa/client.ts';
import { openCertificateManager, reportCertificate } from '../../services/zhongkui/client.ts';
import type { SecurityConfig } from '../../services/zhongkui/contract.ts';
import { type CertificateAnswer, joinService, type RenewRequest, ZHONGKUI_JOIN_SERVICE } from '../../services/zhongkui/join-contract.ts';

/**
 * The host's TLS certificate, for all connections of this process. It is loaded first, because no other process can be reached without it. Renewal
 * needs a connection to Nuwa, so it begins only later, when `renewBy` supplies the function for it.
 */
export interface HostTlsHandle {
  renewBy(renew: Renew): void;
  close(): Promise<void>;
}

export type Renew = (request: RenewRequest) => Promise<CertificateAnswer>;

/** Loads the certificate and switches this process's RPC to TLS. Errors: NoSuchKey, KeyMalformed, KeyUnsafe. */
export async function openHostTls(files: NonNullable<SecurityConfig['tls']>, { log }: { log: Logger }): Promise<HostTlsHandle> {
  let renewBy: (renew: Renew) => void = () => {};
  const renewing = new Promise<Renew>((resolve) => {
    renewBy = resolve;
  });
  let end: (why: Error) => void = () => {};
  const ended = new Promise<never>((_, reject) => {
    end = reject;
  });
  ended.catch(() => {}); // avoid an unhandled rejection; awaiting callers still get the error
  // A renewal that is still running when the process stops is cancelled.
  const renew: Renew = (request) => Promise.race([ended, renewing.then((by) => by(request))]);
  const certificates = await openCertificateManager({ files, ask: { renew }, log });
  useHostTls(certificates);
  const stopReporting = reportCertificate(certificates);
  log.info({ machine: certificates.current.machine, expires: new Date(certificates.current.notAfterMs).toISOString() }, 'role.certified');
  return {
    renewBy,
    close: () => {
      stopReporting();
      end(new Error('this process ends'));
      return certificates.close();
    },
  };
}

/** Renews through the role `zhongkui`, which is found in Nuwa. Connects anew each time, because renewal happens only once a day. */
export function renewThroughNuwa(options: {
  cluster: string;
  nuwa: readonly string[];
  creator: string;
  identity: Identity;
  log: Logger;
}): Renew {
  return async (request) => {
    const { kuafu, leave } = await joinCluster(options);
    try {
      return await kuafu.service(joinService, `nuwa://${options.cluster}/${ZHONGKUI_JOIN_SERVICE}/`).renew(request);
    } finally {
      await leave();
    }
  };
}
