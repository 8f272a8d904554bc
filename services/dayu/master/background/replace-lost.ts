import { systemClock } from '../../../base/clock.ts';
import { isDatabaseAway } from '../../../base/database.ts';
import { type Loop, startLoop } from '../../../base/loop.ts';
import { type Application, rolloutWorkflowId } from '../../contract.ts';
import { LOST_MS, needsPlaces, replacement, type Seen } from '../../core/lost-instances.ts';
import type { MasterContext } from '../context.ts';
import { applications } from '../ops/applications.ts';

const LOOK_EVERY_MS = 1_000;
/** For this long after a change of the nodes, it looks that often. */
const UNSETTLED_MS = 4 * LOST_MS;
const SETTLED_LOOK_MS = 60_000;

/**
 * Starts a rollout for each application that has lost instances with their node. If several masters do so, the first one wins. Wake it when a
 * node comes or goes.
 */
export function replaceLost(context: MasterContext): Loop {
  const downSinceMs = new Map<string, number>();
  const seen = new Map<string, Seen>();
  let last = { nodes: '', changedAtMs: 0 };
  const round = async (): Promise<number> => {
    const up = (await context.nodes()).map(({ id }) => id).sort();
    const now = { nodes: up.join(), atMs: systemClock.nowMs() };
    if (now.nodes !== last.nodes) last = { nodes: now.nodes, changedAtMs: now.atMs };
    const all = (await applications(context)).applications as Application[];
    for (const node of up) downSinceMs.delete(node);
    for (const { node } of all.flatMap(({ placements }) => placements))
      if (!up.includes(node) && !downSinceMs.has(node)) downSinceMs.set(node, now.atMs);
    for (const application of all) {
      const { application: name, rollout } = application;
      if (!needsPlaces(application, downSinceMs, seen.get(name), now)) continue;
      // The workflow of a rollout may have ended without saying so.
      if (rollout?.state === 'running' && (await context.workflows.isRunning(rollout.workflowId, rollout.runId))) continue;
      seen.set(name, now);
      context.log.warn({ application: name }, 'instances.lost');
      // The same for all masters, and another one after each rollout.
      const id = rolloutWorkflowId(name, `after-${(rollout?.runId ?? 'none').slice(-8)}`);
      await context.workflows.startRollout(id, replacement(application));
    }
    return now.atMs - last.changedAtMs > UNSETTLED_MS ? SETTLED_LOOK_MS : LOOK_EVERY_MS;
  };
  return startLoop({
    name: 'lost-instances',
    intervalMs: LOOK_EVERY_MS,
    clock: systemClock,
    log: context.log,
    isPassing: isDatabaseAway,
    round,
  });
}
