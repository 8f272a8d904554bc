import { messageOf } from '../../../services/base/errors.ts';
import { checkDatabase } from '../../cluster/postgres.ts';
import type { HealthProblem } from './health-checks.ts';

/** Asks through a new connection, because the open ones of the masters go on working while Postgres refuses others. */
export function ofOwnPostgres(url: string, log: string): Promise<HealthProblem[]> {
  return checkDatabase(url).then(
    () => [],
    ({ cause }: Error) => [{ problem: `the cluster's Postgres does not answer a query: ${messageOf(cause)}`, advice: `read ${log}` }],
  );
}
