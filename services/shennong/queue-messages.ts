import { createHash } from 'node:crypto';
import { inArray } from 'drizzle-orm';
import type { Queryable } from '../base/database.ts';
import { runDatasets } from '../lineage/client.ts';
import { groupsAbove, isOpenLineage, jobMessage } from './core/job-message.ts';
import { runEvents } from './core/open-lineage.ts';
import type { JobRecord } from './jobs-contract.ts';
import { messages, teams } from './tables.ts';

/**
 * Queues a job's notification, if it has failed or is late, and its OpenLineage events. Each goes to the nearest quota group that has an address of
 * that kind. A job that is part of a larger workflow (`isStep`) has no notification, because that workflow reports it. @returns whether any was queued
 */
export async function queueMessages(tx: Queryable, record: JobRecord, cluster: string): Promise<boolean> {
  const { runId, outcome, isStep } = record;
  const groups = groupsAbove(record.quotaGroup);
  // The lock keeps the team's addresses in the secret store until the messages are queued.
  const found = await tx.select().from(teams).where(inArray(teams.quotaGroup, groups)).for('share');
  found.sort((a, b) => groups.indexOf(a.quotaGroup) - groups.indexOf(b.quotaGroup));
  const notifies = !isStep && (outcome === 'failed' || outcome === 'late');
  let isQueued = false;
  for (const forEvents of notifies ? [false, true] : [true]) {
    const isWanted = (target: string): boolean => isOpenLineage(target) === forEvents;
    const nearest = found.find(({ team }) => team.to.some(isWanted));
    const message = nearest && (forEvents ? runEvents(record, await runDatasets(tx, runId), cluster) : jobMessage(record, nearest.team));
    if (!message) continue;
    for (const target of new Set(nearest.team.to.filter(isWanted))) {
      const id = createHash('sha256').update(`${runId} ${outcome} ${target}`).digest('hex').slice(0, 32);
      await tx.insert(messages).values({ id, quotaGroup: nearest.quotaGroup, target, message });
    }
    isQueued = true;
  }
  return isQueued;
}
