/** The RPC method `stepsOfRun`. */
import { and, eq, sql } from 'drizzle-orm';
import type { LineageContext } from '../context.ts';
import type { StepJob } from '../contract.ts';
import { unpackJson } from '../packed-json.ts';
import { steps } from '../tables.ts';

interface Request {
  runId: string;
  quotaGroup: string;
  withPlans?: boolean | undefined;
}

export async function stepsOfRun({ snapshot }: LineageContext, { runId, quotaGroup, withPlans }: Request): Promise<{ jobs: StepJob[] }> {
  const found = await snapshot.db
    .select({ parentRunId: steps.parentRunId, names: steps.names, packedPlan: withPlans ? steps.packedPlan : sql<null>`null` })
    .from(steps)
    .where(and(eq(steps.pipelineRunId, runId), eq(steps.quotaGroup, quotaGroup)))
    .orderBy(steps.startedAt);
  return { jobs: found.map(({ packedPlan, ...job }) => (packedPlan === null ? job : { ...job, plan: unpackJson(packedPlan) })) };
}
