import { and, desc, eq, inArray } from 'drizzle-orm';
import { inTransaction, type Queryable } from '../../../base/database.ts';
import { DayuError } from '../../contract.ts';
import { releases, rollouts } from '../../tables.ts';
import type { MasterContext, Reply, Request } from '../context.ts';
import { desiredReleaseOf } from '../desired-state.ts';
import { assertApplication, readApplication, releasesOf } from '../store.ts';
import { retryAfterDeadRollout } from './end-dead-rollout.ts';

/** How many past rollouts to scan for the last two distinct versions. Autoscaling may have rolled out the last version many times. */
const ROLLOUTS_MAX = 1_000;

/** Removes an application's old releases, except those that it still needs. The caller deletes the packages. */
export function removeReleases(context: MasterContext, request: Request<'removeReleases'>): Promise<Reply<'removeReleases'>> {
  return retryAfterDeadRollout(context, request.application, () => remove(context, request));
}

async function remove({ db, log }: MasterContext, { application, keep }: Request<'removeReleases'>): Promise<Reply<'removeReleases'>> {
  const removed = await inTransaction(db, async (tx) => {
    // Rollouts begin under this lock too, so none can start before the releases are deleted.
    await assertApplication(tx, application, { lock: true });
    const needed = await neededVersions(tx, application);
    const old = (await releasesOf(tx, application)).slice(keep).filter(({ version }) => !needed.has(version));
    const versions = old.map(({ version }) => version);
    if (old.length > 0) await tx.delete(releases).where(and(eq(releases.application, application), inArray(releases.version, versions)));
    return old;
  });
  if (removed.length === 0) return { versions: [], digests: [] };
  const digests = [...new Set(removed.map(({ digest }) => digest))];
  // Keep the package if a remaining release has the same digest.
  const used = await db.select({ digest: releases.digest }).from(releases).where(inArray(releases.digest, digests));
  const versions = removed.map(({ version }) => version);
  log.info({ application, versions }, 'releases.removed');
  return { versions, digests: digests.filter((digest) => !used.some((each) => each.digest === digest)) };
}

/** The versions that run or should run, and those that a rollback returns to. Errors: RolloutInProgress. */
async function neededVersions(tx: Queryable, application: string): Promise<Set<string>> {
  const ofApp = eq(rollouts.application, application);
  const [running] = await tx
    .select({ workflowId: rollouts.workflowId })
    .from(rollouts)
    .where(and(ofApp, eq(rollouts.state, 'running')));
  if (running) throw new DayuError('RolloutInProgress', `${running.workflowId} is under way`, { details: running });
  const done = await tx
    .select({ version: rollouts.version })
    .from(rollouts)
    .where(and(ofApp, eq(rollouts.state, 'done')))
    .orderBy(desc(rollouts.startedAt))
    .limit(ROLLOUTS_MAX);
  const lastVersions = [...new Set(done.map(({ version }) => version))].slice(0, 2);
  const current = await readApplication(tx, application);
  const desired = await desiredReleaseOf(tx, current);
  return new Set([...[...current.placements, ...(desired ? [desired] : [])].map(({ version }) => version), ...lastVersions]);
}
