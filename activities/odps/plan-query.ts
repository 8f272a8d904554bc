import { hasCode } from '../../services/base/errors.ts';
import { SQL_CODES } from '../../services/odps/contract.ts';
import type { PlannedQuery, PlanRequest } from '../../services/odps/query-contract.ts';
import { activityCaller } from '../caller.ts';
import { refuse } from '../fuxi/failures.ts';
import { withHeartbeats } from '../heartbeats.ts';
import type { OdpsServices } from './services.ts';

const PLAN_MS_MAX = 600_000;

/**
 * Activity of the workflow `odpsQuery`: asks ODPS to split a query into stages. ODPS checks the rights of a caller that the gate has proved.
 * A query has no signature, so it fails in a cluster that requires signed jobs (`submitters` is set). Failures: SubmitterUnknown, and the codes of SqlError.
 */
export function createPlanQuery({ odps, submitters }: OdpsServices) {
  return async function planQuery(request: PlanRequest): Promise<PlannedQuery> {
    if (submitters)
      throw refuse(
        'SubmitterUnknown',
        'this cluster must know who asks: use "feitian sql" or a Postgres client, which run large queries in the same way',
      );
    const capabilities = activityCaller()?.capabilities;
    try {
      return await withHeartbeats(() => odps.plan({ ...request, capabilities }, { timeoutMs: PLAN_MS_MAX }));
    } catch (error) {
      if (hasCode(error, ...SQL_CODES)) throw refuse(error.code as never, error.reason, { cause: error });
      throw error;
    }
  };
}
