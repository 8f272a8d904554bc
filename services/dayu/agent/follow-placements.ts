/**
 * A loop in a node's agent that polls the master's placements (which node should run what). It stops instances that should no longer run, if this
 * node missed the decision because it was down or unreachable:
 *
 * - instances that were replaced on other nodes. This applies only if Feitian chooses the nodes, not if a user named them.
 * - instances of applications that were stopped.
 */
import { systemClock } from '../../base/clock.ts';
import { ignoreCodes } from '../../base/errors.ts';
import type { Logger } from '../../base/log.ts';
import { type Loop, startLoop } from '../../base/loop.ts';
import type { ServiceClient } from '../../kuafu/contract.ts';
import type { Deployment } from '../contract.ts';
import { withoutInstances } from '../core/instances.ts';
import type { dayuMasterService } from '../master-contract.ts';
import type { Agent } from './agent.ts';

const POLL_MS = 5_000;
/** Applications whose instances cannot move to other nodes are polled only at startup and at this interval: each poll costs several queries. */
const FULL_POLL_MS = 60_000;
const STOP_TIMEOUT_MS = 60_000;

type Master = Pick<ServiceClient<typeof dayuMasterService>, 'application'>;

export function followPlacements(
  agent: Pick<Agent, 'node' | 'deployments' | 'deployCount' | 'deploy' | 'remove'>,
  master: Master,
  log: Logger,
  clock = systemClock,
): Loop {
  let fullPollAtMs = 0;
  const follow = async (deployment: Deployment, signal: AbortSignal): Promise<void> => {
    const { application } = deployment.release;
    const { deployCount } = agent;
    const wanted = await master.application({ application }, { signal }).catch(ignoreCodes('UnknownApplication'));
    // The answer is outdated if a rollout has deployed here meanwhile.
    if (!wanted || agent.deployCount !== deployCount) return;
    const control = { signal: AbortSignal.timeout(STOP_TIMEOUT_MS), heartbeat: () => {} };
    // A rollout stores a placement before its instances start, and removes it after they have ended.
    if (mayMove(deployment) && !wanted.placements.some(({ node }) => node === agent.node)) {
      log.info({ application }, 'application.moved_away');
      await agent.remove(application, control);
    } else if (hasInstances(deployment) && wanted.stopped && wanted.rollout?.state !== 'running') {
      log.info({ application }, 'application.was_stopped');
      await agent.deploy(withoutInstances(deployment), { ...control, healthyWithinMs: STOP_TIMEOUT_MS });
    }
  };
  const round = async (signal: AbortSignal): Promise<void> => {
    const nowMs = clock.monotonicMs();
    const isFullPoll = nowMs >= fullPollAtMs;
    for (const deployment of agent.deployments()) if (isFullPoll || mayMove(deployment)) await follow(deployment, signal);
    if (isFullPoll) fullPollAtMs = nowMs + FULL_POLL_MS;
  };
  return startLoop({ name: 'placements', intervalMs: POLL_MS, firstMs: 0, clock, log, round });
}

/** Whether Feitian chooses the nodes: the deployment has instance counts for this node, or is a built-in service such as a keeper. */
const mayMove = ({ instances, release }: Deployment): boolean =>
  instances !== undefined || Object.values(release.descriptor.roles).some(({ builtIn }) => builtIn);

const hasInstances = ({ instances }: Deployment): boolean => !instances || Object.values(instances).some((count) => count > 0);
