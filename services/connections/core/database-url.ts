/** Parses the URL of a database. No message repeats a value of it, because a badly escaped password can end up in any part. */
import { tryOr } from '../../base/errors.ts';
import { ConnectionError } from '../contract.ts';
import type { DatabaseKind } from '../database-contract.ts';

const SSL_MODES = ['disable', 'prefer', 'require', 'verify-ca', 'verify-full'] as const;
const CHANNEL_BINDINGS = ['disable', 'prefer', 'require'] as const;
const PORTS = { postgres: 5432, mysql: 3306 };
const COMMON_OPTIONS = ['sslmode', 'sslrootcert', 'connect_timeout'];
const OPTIONS = { postgres: [...COMMON_OPTIONS, 'application_name', 'channel_binding'], mysql: COMMON_OPTIONS };
const CONNECT_TIMEOUT_SECONDS = '15';

export interface DatabaseUrl {
  host: string;
  port: number;
  user: string;
  password: string;
  database: string;
  sslMode: (typeof SSL_MODES)[number];
  /** The only authorities to trust, as PEM. */
  rootCertificates: string | undefined;
  connectTimeoutMs: number;
  applicationName: string;
  channelBinding: (typeof CHANNEL_BINDINGS)[number];
}

type UrlParts = Pick<DatabaseUrl, 'host' | 'port' | 'user' | 'password' | 'database'> & { options: Map<string, string> };

export function parseDatabaseUrl(kind: DatabaseKind, text: string): DatabaseUrl {
  const parts = tryOr(() => splitUrl(new URL(text), PORTS[kind]), undefined);
  if (!parts) throw refusal(`must be like ${kind}://user:password@host:port/database, with special characters percent-encoded`);
  const { options, ...address } = parts;
  for (const name of options.keys())
    if (!OPTIONS[kind].includes(name)) throw refusal(`has the option "${name}", but only these are supported: ${OPTIONS[kind].join(', ')}`);
  const timeout = options.get('connect_timeout') ?? CONNECT_TIMEOUT_SECONDS;
  if (!/^[1-9]\d{0,2}$/.test(timeout)) throw refusal('must have a connect_timeout of 1 to 999 seconds');
  return {
    ...address,
    ...tlsOf(options),
    connectTimeoutMs: 1_000 * Number(timeout),
    applicationName: options.get('application_name') ?? 'feitian',
    channelBinding: choiceOf(options, 'channel_binding', CHANNEL_BINDINGS) ?? 'prefer',
  };
}

function splitUrl(url: URL, defaultPort: number): UrlParts | undefined {
  const host = url.hostname.replace(/^\[(.*)\]$/, '$1');
  const isAmbiguous = url.hash !== '' || `${url.pathname}${url.search}`.includes('@') || url.href.includes('%00');
  if (isAmbiguous || !url.username || url.pathname.length < 2 || !/^[\w.:-]+$/.test(host)) return undefined;
  // As in libpq, a plus sign is not a space.
  const options = new Map(new URLSearchParams(url.search.replaceAll('+', '%2B')));
  return {
    host,
    port: Number(url.port || defaultPort),
    user: decodeURIComponent(url.username),
    password: decodeURIComponent(url.password),
    database: decodeURIComponent(url.pathname.slice(1)),
    options,
  };
}

function tlsOf(options: Map<string, string>): Pick<DatabaseUrl, 'sslMode' | 'rootCertificates'> {
  const root = options.get('sslrootcert');
  const mode = choiceOf(options, 'sslmode', SSL_MODES) ?? (root === undefined ? 'prefer' : 'verify-full');
  if (root === undefined || root === 'system') {
    if (mode === 'verify-ca' || (root && mode !== 'verify-full'))
      throw refusal('needs sslmode=verify-full, or the certificate of a private authority in sslrootcert');
    return { sslMode: mode, rootCertificates: undefined };
  }
  if (!root.includes('-----BEGIN CERTIFICATE-----'))
    throw refusal("can't name a file in sslrootcert; give the PEM text of the certificate, percent-encoded");
  if (mode === 'disable' || mode === 'prefer') throw refusal('has sslrootcert, which needs sslmode=verify-full or verify-ca');
  return { sslMode: mode === 'require' ? 'verify-ca' : mode, rootCertificates: root };
}

function choiceOf<Choice extends string>(options: Map<string, string>, name: string, choices: readonly Choice[]): Choice | undefined {
  const choice = choices.find((each) => each === options.get(name));
  if (options.has(name) && !choice) throw refusal(`must have one of these as ${name}: ${choices.join(', ')}`);
  return choice;
}

const refusal = (problem: string): ConnectionError => new ConnectionError('Refused', `the URL ${problem}`);
