/** The credentials of a database user, and the Postgres connection URL for them. */

import { verifiedUrl } from '../base/trust.ts';
import type { Database } from './contract.ts';

export interface Login {
  database: Database;
  host: string;
  /** In a cluster of hosts: several hosts with a router, for clients that can try one after the other. */
  hosts?: readonly string[] | undefined;
  user: string;
  password: string;
  /** Set in a secure cluster. Programs on the nodes need no `caFile`, because their environment names it. */
  tls?: { caFile?: string | undefined } | undefined;
}

/** How long libpq waits for one of several hosts. Without a limit, it would wait for a frozen one for ever. */
export const CONNECT_TIMEOUT_SECONDS = '5';

/** A URL with all hosts, which libpq understands, but not every client. */
export function failoverUrl(login: Login, port = login.database.port): string {
  const { host, hosts = [host], tls } = login;
  return `${connectionUrl({ ...login, host: hosts.join(`:${port},`) }, port)}${tls ? '&' : '?'}connect_timeout=${CONNECT_TIMEOUT_SECONDS}`;
}

export function connectionUrl({ database, host, user, password, tls }: Login, port = database.port): string {
  const url = `postgresql://${user}:${password}@${host}:${port}/${database.name}`;
  return tls ? verifiedUrl(url, tls.caFile) : url;
}

/** URLs for libpq and pgJDBC, which try these instances, each `host:port`, until one accepts writes. */
export function directUrls({ database, user, password, tls }: Login, addresses: readonly string[]): { url: string; jdbcUrl: string } {
  const location = `${addresses.join()}/${database.name}`;
  const start = tls ? `${verifiedUrl(location, tls.caFile)}&` : `${location}?`;
  return {
    url: `postgresql://${user}:${password}@${start}target_session_attrs=read-write&connect_timeout=${CONNECT_TIMEOUT_SECONDS}`,
    jdbcUrl: `jdbc:postgresql://${start}targetServerType=primary&connectTimeout=${CONNECT_TIMEOUT_SECONDS}&user=${user}&password=${password}`,
  };
}
