import { messageOf } from '../../../services/base/errors.ts';
import type { HealthProblem } from '../../operations/health.ts';
import { checkDatabase } from '../../postgres/embedded/server.ts';

/** For `feitian health`: checks the cluster's own Postgres through a new connection, since a server can serve old ones but refuse new ones. */
export function checkOwnPostgres(url: string, log: string): Promise<HealthProblem[]> {
  return checkDatabase(url).then(
    () => [],
    ({ cause }: Error) => [{ problem: `the cluster's Postgres does not answer a query: ${messageOf(cause)}`, advice: `read ${log}` }],
  );
}
