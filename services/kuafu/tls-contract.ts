import type { ConnectionOptions, TlsOptions } from 'node:tls';

/**
 * The interface between Kuafu and the owner of the certificates (Zhongkui). Each side of a connection presents a certificate and checks the other's
 * against the cluster's authority and the called host name. Certificates are short-lived, so they are requested again for each connection.
 */
export interface TlsMaterial {
  /** The TLS options for calling `host`, with a custom identity check in case the peer's certificate does not name `host`. */
  clientOptions(host: string): Pick<ConnectionOptions, 'key' | 'cert' | 'ca' | 'servername' | 'checkServerIdentity'>;
  serverOptions(): Pick<TlsOptions, 'key' | 'cert' | 'ca'>;
  /**
   * Checks the certificate chain (DER, the peer's own certificate first) and returns the problem, or undefined. For callers that cannot leave the
   * check to TLS, because they only know a digest of the authority. @default the result of TLS
   */
  verifyChain?(chain: readonly Uint8Array[]): string | undefined;
  /** Called after every renewal, when `serverOptions` returns new values. Returns a function that removes the listener. */
  onRenewed(listener: () => void): () => void;
}
