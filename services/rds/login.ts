/** The credentials of a database user, and the Postgres connection URL for them. */
import type { Database } from './contract.ts';

export interface Login {
  database: Database;
  host: string;
  user: string;
  password: string;
}

export const connectionUrl = ({ database, host, user, password }: Login, port = database.port): string =>
  `postgres://${user}:${password}@${host}:${port}/${database.name}`;
