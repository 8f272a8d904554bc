import { isDeepStrictEqual } from 'node:util';
import { and, eq, sql } from 'drizzle-orm';
import { inTransaction, type Queryable } from '../../../base/database.ts';
import { DayuError } from '../../contract.ts';
import { placementHistory, placements, releases, rollouts } from '../../tables.ts';
import type { MasterContext, Reply, Request } from '../context.ts';
import { assertApplication, unknownVersion } from '../store.ts';
import { retryAfterDeadRollout } from './end-dead-rollout.ts';

/**
 * Stores a placement: which version and `configuration` a node should run, and why. Idempotent. While a rollout has locked the application, only that
 * rollout may do this; otherwise any workflow may, such as one that removes nodes. Errors: UnknownApplication, UnknownVersion, RolloutInProgress.
 */
export function place(context: MasterContext, request: Request<'place'>): Promise<Reply<'place'>> {
  return retryAfterDeadRollout(context, request.application, () => storePlacement(context, request));
}

async function storePlacement({ db, log }: MasterContext, request: Request<'place'>): Promise<Reply<'place'>> {
  const { application, node, version, configuration, settled, instances = null, why, workflowId, runId } = request;
  const changed = await inTransaction(db, async (tx) => {
    await assertApplication(tx, application, { lock: true });
    await assertMayPlace(tx, request);
    const isThisPlacement = and(eq(placements.application, application), eq(placements.node, node));
    const [current] = await tx.select().from(placements).where(isThisPlacement);
    if (isRecorded(current, request)) return false;
    if (version === undefined) {
      await tx.delete(placements).where(isThisPlacement);
    } else {
      await assertRelease(tx, application, version);
      const values = { version, configuration, why, settled, instances, since: sql`now()` };
      await tx
        .insert(placements)
        .values({ application, node, ...values })
        .onConflictDoUpdate({ target: [placements.application, placements.node], set: values });
    }
    // If only `settled` (whether the instances have been healthy) changes, add no entry to the history.
    if (isRecorded(current, { ...request, settled: current?.settled ?? settled })) return true;
    await tx.insert(placementHistory).values({ application, node, version: version ?? null, configuration, why, workflowId, runId });
    return true;
  });
  if (changed) log.info({ application, node, version, configuration, why, workflowId }, 'node.placed');
  return {};
}

function isRecorded(current: typeof placements.$inferSelect | undefined, request: Request<'place'>): boolean {
  const { version, configuration, settled, instances = null, why } = request;
  if (!current) return version === undefined;
  const isSame = current.version === version && current.configuration === configuration && current.settled === settled;
  return isSame && current.why === why && isDeepStrictEqual(current.instances, instances);
}

async function assertMayPlace(tx: Queryable, { application, workflowId, runId }: Request<'place'>): Promise<void> {
  const [holder] = await tx
    .select()
    .from(rollouts)
    .where(and(eq(rollouts.application, application), eq(rollouts.state, 'running')));
  if (holder?.workflowId === workflowId && holder.runId === runId) return;
  if (holder)
    throw new DayuError('RolloutInProgress', `${holder.workflowId} has locked ${application}`, {
      details: { workflowId: holder.workflowId },
    });
  const [thisRun] = await tx
    .select()
    .from(rollouts)
    .where(and(eq(rollouts.workflowId, workflowId), eq(rollouts.runId, runId)));
  if (thisRun)
    throw new DayuError('RolloutInProgress', `${workflowId} has ended (${thisRun.state}) and no longer has the lock on ${application}`, {
      details: { workflowId },
    });
}

async function assertRelease(tx: Queryable, application: string, version: string): Promise<void> {
  const found = await tx.select({ version: releases.version }).from(releases).where(eq(releases.application, application));
  if (!found.some((release) => release.version === version)) throw unknownVersion(application, version, found);
}
