/** Stops a service on all nodes, and has the activity `place` delete each node's assignment. Its releases and configuration stay for later. */
import { ApplicationFailure, CancellationScope, proxyActivities, setCurrentDetails, setHandler, workflowInfo } from '@temporalio/workflow';
import type { Activities } from '../../activities/index.ts';
import { withCodeBlocks } from '../../services/base/code-block.ts';
import {
  NO_VERSION,
  NOT_REMOVED,
  type Placement,
  type Removal,
  type RolloutProgress,
  type RolloutResult,
} from '../../services/dayu/contract.ts';
import { nodeTable } from '../../services/dayu/core/details.ts';
import { parseRemoval } from '../../services/dayu/core/rollout.ts';
import { invalidDocument } from '../invalid-document.ts';
import { rootCauseOf } from '../root-cause.ts';
import { activitiesOnNode, describeAgentFailure } from './agent-requests.ts';
import { DESCRIPTIONS, progressQuery } from './messages.ts';

const { beginRemoval, place, endRollout } = proxyActivities<Pick<Activities, 'beginRemoval' | 'place' | 'endRollout'>>({
  startToCloseTimeout: '20 seconds',
  retry: { initialInterval: '200 milliseconds', maximumInterval: '3 seconds' },
});

export async function dayuRemove(document: unknown): Promise<RolloutResult> {
  const parsed = parseRemoval(document);
  if (!parsed.ok) throw invalidDocument('InvalidRemoval', parsed.problems);
  // Once started, a removal is always completed, because a partial one is of no use.
  return await CancellationScope.nonCancellable(() => remove(parsed.removal));
}

async function remove(removal: Removal): Promise<RolloutResult> {
  const { application } = removal;
  const { workflowId, runId } = workflowInfo();
  const self = { workflowId, runId };
  const startedAtMs = Date.now();
  const progress: RolloutProgress = { application, version: NO_VERSION, phase: 'planning', wave: 1, waves: 1, nodes: {}, startedAtMs };
  setHandler(progressQuery, () => progress, { description: DESCRIPTIONS.progress });
  const show = (text = nodeTable(progress).join('\n')): void =>
    setCurrentDetails(withCodeBlocks(`Removal of **${application}**: ${progress.phase}`, text));

  show('');
  let placements: Placement[];
  try {
    placements = await beginRemoval.executeWithOptions({ summary: `find the nodes of ${application}` }, [{ ...self, removal }]);
  } catch (error) {
    Object.assign(progress, { phase: 'failed', finishedAtMs: Date.now() });
    show(rootCauseOf(error).message);
    throw error;
  }
  for (const { node, version } of placements) progress.nodes[node] = { state: 'pending', from: version, to: NO_VERSION, wave: 1 };
  progress.phase = 'rolling';
  show();

  const stop = async ({ node, configuration }: Placement): Promise<string[]> => {
    const step = progress.nodes[node]!;
    step.state = 'removing';
    show();
    try {
      await activitiesOnNode(node).removeApplication.executeWithOptions({ summary: `stop ${application} on ${node}` }, [{ application }]);
      const request = { ...self, application, node, configuration, why: `removed: ${workflowId}` };
      await place.executeWithOptions({ summary: `record: ${node} no longer runs ${application}` }, [request]);
      step.state = 'removed';
      return [];
    } catch (error) {
      step.state = 'failed';
      step.message = describeAgentFailure(node, error);
      return [`${node}: ${step.message}`];
    } finally {
      show();
    }
  };
  const failures = (await Promise.all(placements.map(stop))).flat();

  progress.phase = failures.length > 0 ? 'failed' : 'removed';
  progress.finishedAtMs = Date.now();
  const reason = failures.length > 0 ? `${NOT_REMOVED}${failures.join('; ')}` : '';
  if (placements.length > 0)
    await endRollout.executeWithOptions({ summary: 'record the outcome' }, [{ ...self, state: progress.phase, reason }]);
  show();
  if (failures.length > 0) throw failure('RemovalFailed', `${reason}. Repeat the removal when these nodes are up again`);
  return { outcome: 'removed', nodes: Object.fromEntries(placements.map(({ node }) => [node, NO_VERSION])) };
}

const failure = (type: string, message: string): ApplicationFailure => ApplicationFailure.create({ nonRetryable: true, type, message });
