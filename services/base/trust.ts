/** How clients come to trust the certificates of a secure cluster. `caFile` has the authorities' certificates, and changes when one rotates. */
import { readFileSync } from 'node:fs';

/** The files with the authorities that Debian and Red Hat trust. */
export const SYSTEM_AUTHORITIES = ['/etc/ssl/certs/ca-certificates.crt', '/etc/pki/tls/certs/ca-bundle.crt'];

/** Makes a Postgres URL require TLS and verify the server. Without `caFile`, the client finds the authorities in its environment. */
export const verifiedUrl = (url: string, caFile?: string): string =>
  `${url}?sslmode=verify-full${caFile === undefined ? '' : `&sslrootcert=${caFile.split('/').map(encodeURIComponent).join('/')}`}`;

/** The Postgres driver reads `sslrootcert` only once. This makes a long-lived client read it for each new connection. */
export function followRootCertificates<Client extends { options: { ssl: unknown } }>(client: Client, url: string): Client {
  const { ssl } = client.options;
  const caFile = new URLSearchParams(url.split('?')[1]).get('sslrootcert');
  if (caFile && ssl instanceof Object && 'ca' in ssl) Object.defineProperty(ssl, 'ca', { get: () => readFileSync(caFile, 'utf8') });
  return client;
}

/**
 * The variables with which common clients trust `caFile`, for a program whose own variables `env` have an address with TLS. Other programs get none,
 * because they slow down the start of Node, and PGSSLROOTCERT makes `sslmode=require` verify every server.
 */
export function trustVariables(env: Readonly<Record<string, string>>, caFile: string | undefined): Record<string, string> {
  if (caFile === undefined) return {};
  const has = (text: string): boolean => Object.values(env).some((value) => value.includes(text));
  const names = [
    ...(has('sslmode=verify-full') ? ['PGSSLROOTCERT', 'NODE_EXTRA_CA_CERTS'] : []),
    ...(has('https://') ? ['AWS_CA_BUNDLE', 'SSL_CERT_FILE', 'REQUESTS_CA_BUNDLE', 'NODE_EXTRA_CA_CERTS'] : []),
  ];
  return Object.fromEntries(names.filter((name) => !(name in env)).map((name) => [name, caFile]));
}
