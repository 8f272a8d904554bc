import { and, eq, sql } from 'drizzle-orm';
import { inTransaction } from '../../../base/database.ts';
import { applications, rollouts } from '../../tables.ts';
import type { MasterContext, Reply, Request } from '../context.ts';
import { placementsOf, scaleOf } from '../store.ts';

/** Unlocks the application. Does nothing if this run holds no lock. The rollout's instance counts are kept only if it succeeded. */
export async function endRollout(context: MasterContext, request: Request<'endRollout'>): Promise<Reply<'endRollout'>> {
  const { db, log } = context;
  const { workflowId, runId, state, reason } = request;
  await endRoutes(context, request);
  const ended = await inTransaction(db, async (tx) => {
    const rows = await tx
      .update(rollouts)
      .set({ state, reason, endedAt: sql`now()` })
      .where(and(eq(rollouts.workflowId, workflowId), eq(rollouts.runId, runId), eq(rollouts.state, 'running')))
      .returning({ application: rollouts.application, document: rollouts.document });
    for (const { application, document } of rows) {
      if (!document.instances || (state !== 'done' && state !== 'unchanged')) continue;
      const scale = { ...(await scaleOf(tx, application)), ...document.instances };
      await tx.update(applications).set({ scale }).where(eq(applications.name, application));
    }
    return rows;
  });
  for (const { application } of ended) log.info({ application, workflowId, state, reason }, 'rollout.ended');
  return {};
}

/**
 * Ends the traffic split if this rollout made it, or if only one version is left. A removed application also frees its router ports. This runs before
 * the rollout is ended, so that after a failure the caller's retry still finds the rollout.
 */
async function endRoutes({ db, routes }: MasterContext, { workflowId, runId, state }: Request<'endRollout'>): Promise<void> {
  const [rollout] = await db
    .select()
    .from(rollouts)
    .where(and(eq(rollouts.workflowId, workflowId), eq(rollouts.runId, runId), eq(rollouts.state, 'running')));
  if (!rollout) return;
  if (state === 'removed') await routes.setPorts(rollout.application, {});
  if (!(await routes.shares(rollout.application))) return;
  const versions = new Set((await placementsOf(db, rollout.application)).map(({ version }) => version));
  if (rollout.document.traffic || versions.size < 2) await routes.setShares(rollout.application, undefined);
}
