/** Derives an application's desired release from the table of rollouts, so that it survives the loss of all placements (node assignments). */
import { and, desc, eq, gte, inArray, like, not, or, sql } from 'drizzle-orm';
import type { Queryable } from '../../base/database.ts';
import { type Application, type Desired, isKeeperRole, NOT_REMOVED } from '../contract.ts';
import { AUTOMATIC_ID, AUTOMATIC_USER } from '../core/automatic-rollouts.ts';
import { isRemovalUnfinished } from '../core/instances.ts';
import { rollouts } from '../tables.ts';

/** SQL condition for rollouts that have deployed their release, as opposed to those that failed or that stopped the application. */
export const hasDeployed = and(inArray(rollouts.state, ['done', 'unchanged']), sql`${rollouts.document}->>'stop' is null`)!;
const isRemoval = or(sql`(${rollouts.document}->>'isRemoval')::boolean is true`, like(rollouts.reason, `${NOT_REMOVED}%`));
const removal = or(eq(rollouts.state, 'removed'), and(eq(rollouts.state, 'failed'), isRemoval))!;
/** SQL condition for rollouts that the cluster started by itself, recognised by their user and workflow id. */
const automatic = and(eq(rollouts.user, AUTOMATIC_USER), sql`${rollouts.workflowId} ~ ${AUTOMATIC_ID.source}`)!;

/**
 * The release of the last rollout that succeeded. An automatic rollout counts even if it failed, because it only deploys what ran before. Undefined
 * after the application was removed, even if the removal could not reach every node.
 */
export async function desiredReleaseOf(db: Queryable, application: Application): Promise<Desired | undefined> {
  const { placements, releases, rollout } = application;
  // RDS databases and ECS guests (built-in roles) have their own records, and their workflows remove their placements.
  if (placements.length === 0 && Object.values(releases[0]?.descriptor.roles ?? {}).some(isKeeperRole)) return undefined;
  const [last] = await db
    .select({
      version: rollouts.version,
      configuration: sql<number>`(${rollouts.facts}->'deployment'->'configuration'->>'version')::integer`,
      isRemoval: sql<boolean>`${removal}`,
    })
    .from(rollouts)
    .where(and(eq(rollouts.application, application.application), or(hasDeployed, removal, automatic)))
    .orderBy(desc(rollouts.startedAt))
    .limit(1);
  if (last && !last.isRemoval) return { version: last.version, configuration: last.configuration };
  // A first rollout that was aborted leaves its instances running. A placement is `settled` once its instances have been healthy.
  const kept = placements.find(({ settled }) => settled !== false);
  return kept && !isRemovalUnfinished(rollout) ? { version: kept.version, configuration: kept.configuration } : undefined;
}

/** Whether the cluster was restored from a backup and the application has not been started since. */
export async function isUnstartedSinceRestore(
  db: Queryable,
  { application, releases }: Application,
  restoredAtMs: number | undefined,
): Promise<boolean> {
  if (restoredAtMs === undefined || releases.every(({ createdAtMs }) => createdAtMs >= restoredAtMs)) return false;
  const started = await db
    .select({ runId: rollouts.runId })
    .from(rollouts)
    .where(and(eq(rollouts.application, application), gte(rollouts.startedAt, new Date(restoredAtMs)), hasDeployed, not(automatic)))
    .limit(1);
  return started.length === 0;
}

/** The longest time that a successful rollout of this version gave its instances to become healthy. */
export async function startTimeoutOf(db: Queryable, application: string, version: string): Promise<number> {
  const [row] = await db
    .select({ ms: sql<number | null>`max((${rollouts.document}->'gate'->>'healthyWithinMs')::integer)` })
    .from(rollouts)
    .where(and(eq(rollouts.application, application), eq(rollouts.version, version), hasDeployed));
  return row?.ms ?? 0;
}
