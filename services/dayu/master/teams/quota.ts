import { and, eq, sql } from 'drizzle-orm';
import type { Queryable } from '../../../base/database.ts';
import { ignoreCodes } from '../../../base/errors.ts';
import { storedGroups } from '../../../fuxi/settings-contract.ts';
import { DayuError, type Rollout } from '../../contract.ts';
import { type Resource, reservedAfter, reservedNow } from '../../core/reserved.ts';
import type { PlannerInput } from '../../master-contract.ts';
import { rollouts } from '../../tables.ts';
import { deploymentsOf, placementsOf } from '../store.ts';
import type { TeamsContext } from './context.ts';
import { allOwners, namesOwnedBy, teamOwning } from './names.ts';

/** First key of the Postgres advisory locks that make the rollouts of a team begin one by one. */
const QUOTA_LOCK = 7203691;

/** Refuses a rollout by which a team's applications would grow beyond the maximum of its quota group. Errors: NoRoom. */
export async function assertWithinQuota(context: TeamsContext, tx: Queryable, rollout: Rollout, input: PlannerInput): Promise<void> {
  const team = await teamOwning(context, rollout.application);
  if (!team) return;
  const group = await context.nuwa.get(storedGroups.nodeOf(team)).catch(ignoreCodes('NoNode'));
  const max = group && storedGroups.read(group)?.[1].max;
  for (const resource of ['cpu', 'memoryMiB'] as const) {
    const limit = max?.[resource];
    let total = reservedAfter(rollout, input, resource);
    if (limit === undefined || rounded(total) <= rounded(reservedNow(input, resource))) continue;
    await tx.execute(sql`select pg_advisory_xact_lock(${QUOTA_LOCK}, hashtext(${team}))`);
    for (const other of namesOwnedBy(await allOwners(context), team))
      if (other !== rollout.application) total += await reservedBy(tx, other, input.nodes, resource);
    if (rounded(total) > limit)
      throw new DayuError(
        'NoRoom',
        `the services, databases and guests of ${team} would reserve ${rounded(total)} ${resource}, and its quota group allows ${limit}; remove some, or ask for a higher maximum`,
      );
  }
}

const rounded = (amount: number): number => Number(amount.toFixed(6));

/** A running rollout may succeed or be rolled back, so the larger outcome counts. */
async function reservedBy(tx: Queryable, application: string, nodes: PlannerInput['nodes'], resource: Resource): Promise<number> {
  const [running] = await tx
    .select()
    .from(rollouts)
    .where(and(eq(rollouts.application, application), eq(rollouts.state, 'running')));
  if (running) return Math.max(reservedNow(running.facts, resource), reservedAfter(running.document, running.facts, resource));
  const placements = await placementsOf(tx, application);
  return placements.length === 0
    ? 0
    : reservedNow({ nodes, placements, earlier: await deploymentsOf(tx, application, placements) }, resource);
}
