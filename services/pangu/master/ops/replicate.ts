import { createMetrics } from '../../../base/metrics.ts';
import type { CopyOutcome } from '../../master-contract.ts';
import { PANGU_MASTER_METRICS } from '../../metrics.ts';
import type { MasterContext, Request } from '../context.ts';
import { repairMetrics } from '../control/repair-metrics.ts';
import { copyReplica } from '../replicas/copy-replica.ts';

/** Adds a replica to an under-replicated chunk, for the repair workflow, but never seals an open one. `moveReplica` serves drain and balance. */
export async function replicate(context: MasterContext, request: Request<'replicate'>): Promise<CopyOutcome> {
  const result = await copyReplica(context, { ...request, seal: false });
  if (result.outcome === 'done') {
    repairMetrics.replicasMade.inc();
    repairMetrics.repairedBytes.inc(result.bytes);
  }
  return result;
}

const { replicasMoved } = createMetrics({ replicasMoved: PANGU_MASTER_METRICS.replicasMoved });

export async function moveReplica(context: MasterContext, request: Request<'moveReplica'>): Promise<CopyOutcome> {
  const result = await copyReplica(context, request);
  if (result.outcome === 'done') replicasMoved.inc();
  return result;
}
