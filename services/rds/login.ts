/** The credentials of a database user, and the Postgres connection URL for them. */

import { verifiedUrl } from '../base/trust.ts';
import type { Database } from './contract.ts';

export interface Login {
  database: Database;
  host: string;
  user: string;
  password: string;
  /** Set in a secure cluster. Programs on the nodes need no `caFile`, because their environment names it. */
  tls?: { caFile?: string | undefined } | undefined;
}

export function connectionUrl({ database, host, user, password, tls }: Login, port = database.port): string {
  const url = `postgres://${user}:${password}@${host}:${port}/${database.name}`;
  return tls ? verifiedUrl(url, tls.caFile) : url;
}
