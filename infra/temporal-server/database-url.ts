/** Derives Temporal's databases, and the settings of its Postgres driver, from the URL of Feitian's database. */
import { ClusterError } from '../errors.ts';

/** Unlike the plugin `postgres12`, it prepares statements, and gives up on a frozen server when a call times out. */
export const SQL_PLUGIN = 'postgres12_pgx';

export interface SqlTarget {
  host: string;
  port: string;
  /** Percent-encoded, because Temporal puts it into a URL as it is. */
  user: string;
  password: string;
  attributes: Record<string, string>;
}

function parse(url: string): URL {
  if (!URL.canParse(url) || new URL(url).hostname.includes(','))
    throw new ClusterError(
      'BadConfig',
      'the role temporal needs a FEITIAN_DATABASE_URL with one host: postgres://USER:PASSWORD@HOST:PORT/DATABASE',
    );
  return new URL(url);
}

/** The names by schema. Unless Feitian's database has the usual name, they start with its name, so that clusters can share a Postgres. */
export function databaseNames(url: string): Record<'temporal' | 'visibility', string> {
  const { pathname, username } = parse(url);
  const own = decodeURIComponent(pathname.slice(1) || username);
  // Postgres cuts names after 63 bytes.
  if (!/^[\w.-]{1,34}$/.test(own))
    throw new ClusterError(
      'BadConfig',
      'the role temporal needs a database name of 1 to 34 letters, digits, dots, dashes and underscores in FEITIAN_DATABASE_URL',
    );
  const temporal = own === 'feitian' ? 'temporal' : `${own}_temporal`;
  return { temporal, visibility: `${temporal}_visibility` };
}

export const withDatabase = (url: string, name: string): string => Object.assign(parse(url), { pathname: `/${name}` }).href;

export function sqlTarget(url: string, env: Readonly<Record<string, string | undefined>> = process.env): SqlTarget {
  const { hostname, port, username, password: encoded, searchParams } = parse(url);
  const password = decodeURIComponent(encoded) || env.PGPASSWORD || '';
  return {
    host: hostname || env.PGHOST || 'localhost',
    port: port || env.PGPORT || '5432',
    user: username || encodeURIComponent(env.PGUSER ?? ''),
    password,
    attributes: {
      connect_timeout: '5',
      application_name: 'temporal',
      sslmode: env.PGSSLMODE || 'prefer',
      // A server that freezes in a transaction holds the row locks of its shards, and no other could take them over.
      idle_in_transaction_session_timeout: '10000',
      // Temporal would turn a space in the password into a plus sign.
      ...(password.includes(' ') ? { password } : {}),
      ...Object.fromEntries(searchParams),
    },
  };
}
