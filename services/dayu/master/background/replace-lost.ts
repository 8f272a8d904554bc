import { systemClock } from '../../../base/clock.ts';
import { isDatabaseUnavailable } from '../../../base/database.ts';
import { type Loop, startLoop } from '../../../base/loop.ts';
import type { Instance } from '../../agent-contract.ts';
import type { Application } from '../../contract.ts';
import { automaticRolloutId } from '../../core/automatic-rollouts.ts';
import { type Attempt, isAttemptDue, LOST_MS, releaseToStart, replacementRollout } from '../../core/lost-instances.ts';
import type { MasterContext } from '../context.ts';
import { startTimeoutOf } from '../desired-state.ts';
import { applications } from '../ops/applications.ts';

/** Poll interval while a node is down but does not count as lost yet. */
const URGENT_MS = 1_000;
/** Poll interval while instances are missing or the cluster is being upgraded. */
const PENDING_MS = 5_000;
const IDLE_MS = 60_000;
/** Grace period for a node never seen up: when a cluster starts, nodes may register long after the master. */
const FIRST_SEEN_MS = 30_000;

/**
 * A loop of Dayu's master that starts a rollout for each application that lacks instances, for example after the loss of a node. If several masters
 * start the same rollout, the first one wins. The caller should wake the loop when a node joins or leaves, and when a rollout ends.
 */
export function replaceLost(context: MasterContext, clock = systemClock): Loop {
  const everUp = new Set<string>();
  /** For each node that is down, the time from which it counts as lost. */
  let lostAtMs = new Map<string, number>();
  const attempts = new Map<string, Attempt>();

  const round = async (): Promise<number> => {
    const up = (await context.nodes()).map(({ id }) => id).sort();
    for (const node of up) everUp.add(node);
    if (await context.isUpgrading()) {
      lostAtMs.clear();
      return PENDING_MS;
    }
    const all = (await applications(context)).applications as Application[];
    const now = { nodes: up.join(), atMs: clock.nowMs() };
    const down = all.flatMap(({ placements }) => placements.map(({ node }) => node)).filter((node) => !up.includes(node));
    lostAtMs = new Map(down.map((node) => [node, lostAtMs.get(node) ?? now.atMs + (everUp.has(node) ? LOST_MS : FIRST_SEEN_MS)]));
    const lost = down.filter((node) => lostAtMs.get(node)! <= now.atMs);
    const wipedOf = wipedNodes(context, up);

    const replace = async (application: Application): Promise<void> => {
      const { application: name, rollout } = application;
      // A rollout recorded as running may have ended without recording it, so ask Temporal.
      if (rollout?.state === 'running' && (await context.workflows.isRunning(rollout.workflowId, rollout.runId))) return;
      const release = releaseToStart(application, new Set([...lost, ...(await wipedOf(application))]));
      if (!release) return void attempts.delete(name);
      const last = attempts.get(name);
      if (!isAttemptDue(application, last, now)) return;
      attempts.set(name, { ...now, count: (last?.count ?? 0) + 1 });
      context.log.warn({ application: name, ...release }, 'instances.lost');
      const document = replacementRollout(application, release, await startTimeoutOf(context.db, name, release.version));
      await context.workflows.startRollout(automaticRolloutId(name, 'after', rollout), document);
    };
    await Promise.all(all.map(replace));
    if (lost.length < down.length) return URGENT_MS;
    return attempts.size > 0 || lost.length > 0 ? PENDING_MS : IDLE_MS;
  };
  return startLoop({ name: 'lost-instances', intervalMs: URGENT_MS, clock, log: context.log, isTransient: isDatabaseUnavailable, round });
}

/**
 * Finds the nodes that should run an application, but have neither its instances nor its logs, and so have lost their disk. (With logs, the node has
 * removed the application, or cannot read its state and may still run processes.) Each node's agent is asked for its instances once. An application
 * is skipped if it is stopped, or `held`: not started since the cluster was restored from a backup.
 */
function wipedNodes(context: MasterContext, up: readonly string[]): (application: Application) => Promise<string[]> {
  const instancesByNode = new Map<string, Promise<Instance[]>>();
  const isWiped = async (node: string, application: string): Promise<boolean> => {
    if (!instancesByNode.has(node)) instancesByNode.set(node, context.instancesOn(node));
    if ((await instancesByNode.get(node)!).some((instance) => instance.application === application)) return false;
    return !(await context.hasLogs(node, application));
  };
  return async ({ application, placements, stopped, held }) => {
    const nodes = stopped || held ? [] : placements.filter(({ node, instances }) => instances && up.includes(node)).map(({ node }) => node);
    const answers = await Promise.all(nodes.map((node) => isWiped(node, application).catch(() => false)));
    return nodes.filter((_, i) => answers[i]);
  };
}
