import { KuafuError } from '../../../kuafu/contract.ts';
import type { FullExchange } from '../../core/pool/events.ts';
import { missingContainersOf } from '../../core/pool/queues.ts';
import { parseConnection } from '../../core/pool/slots.ts';
import { epochName, type Requester, requesterKey } from '../../core/pool/state.ts';
import { whyNeverFits } from '../../core/pool/why.ts';
import type { GrantSignal } from '../../master-contract.ts';
import type { FuxiMaster } from '../master.ts';

/**
 * FuxiMaster's method `exchange`: receives all containers that a TaskMaster wants and holds. An immediate grant is in the reply, and is kept in
 * `replied` for a retry of the call; later grants are signals. The reply's `never` is the reason why the present cluster can never satisfy the
 * request, if so.
 */
export function createExchange(master: FuxiMaster, watchRun: (requester: Requester) => void) {
  return async (exchange: FullExchange): Promise<{ epoch: string; held: number; waiting: number; grant?: GrantSignal; never?: string }> => {
    assertOwnConnections(exchange);
    const key = requesterKey(exchange);
    const granted = master.handle({ kind: 'exchange', exchange }, exchange.grantInReply ? key : undefined);
    const requester = master.pool.requesters.get(key)!;
    watchRun(requester);
    const { sequence } = exchange;
    if (granted) requester.replied = { sequence, grant: granted };
    const grant = requester.replied?.sequence === sequence ? requester.replied.grant : undefined;
    const waiting = missingContainersOf(requester);
    const neverReason = waiting > 0 ? whyNeverFits(master.pool, requester) : undefined;
    return {
      epoch: epochName(master.pool),
      held: requester.containers.size,
      waiting,
      ...(grant ? { grant } : {}),
      ...(neverReason === undefined ? {} : { never: neverReason }),
    };
  };
}

/** A job sees the connections of its quota group and of the groups above it. */
function assertOwnConnections({ quotaGroup, resources: { slots = {} } }: FullExchange): void {
  const foreign = Object.keys(slots).find((connection) => !`${quotaGroup}/`.startsWith(`${parseConnection(connection).group}/`));
  if (foreign !== undefined)
    throw new KuafuError('PermissionDenied', `jobs of the quota group ${quotaGroup} may not use the connection ${foreign}`);
}
