import { messageOf } from '../../../services/base/errors.ts';
import { checkDatabase } from '../../cluster/postgres.ts';
import type { HealthProblem } from './health-checks.ts';

/** For `feitian health`: checks the cluster's own Postgres through a new connection, since a server can serve old ones but refuse new ones. */
export function checkOwnPostgres(url: string, log: string): Promise<HealthProblem[]> {
  return checkDatabase(url).then(
    () => [],
    ({ cause }: Error) => [{ problem: `the cluster's Postgres does not answer a query: ${messageOf(cause)}`, advice: `read ${log}` }],
  );
}
