/**
 * Puts a new version of an app online: builds it, runs its Procfile's `release` command in a job, and rolls it out. `feitian app push`
 * uploads the sources and starts this workflow, so the push survives a closed terminal.
 */
import {
  ApplicationFailure,
  isCancellation,
  ParentClosePolicy,
  proxyActivities,
  setCurrentDetails,
  setHandler,
  startChild,
  upsertSearchAttributes,
  uuid4,
} from '@temporalio/workflow';
import type { Activities } from '../../activities/index.ts';
import { type BuiltPackage, type Push, type PushProgress, pushSchema } from '../../services/ace/contract.ts';
import { buildId } from '../../services/ace/core/build-job.ts';
import { releaseId } from '../../services/ace/core/release-job.ts';
import { withCodeBlocks } from '../../services/base/code-block.ts';
import { schemaProblems } from '../../services/base/problems.ts';
import { type RolloutResult, rolloutWorkflowId } from '../../services/dayu/contract.ts';
import { SEARCH_ATTRIBUTE_KEYS } from '../fuxi/search-attributes.ts';
import { invalidDocument } from '../invalid-document.ts';
import { progressQuery } from '../long-work.ts';
import { rootCauseOf, rootFailureOf } from '../root-cause.ts';

const LIMITS = {
  startToCloseTimeout: '1 day',
  heartbeatTimeout: '15 seconds',
  retry: { initialInterval: '200 milliseconds', maximumInterval: '5 seconds' },
} as const;
const { measureBuild } = proxyActivities<Activities>(LIMITS);
const { planBuild, registerBuild, planRelease } = proxyActivities<Activities>({
  startToCloseTimeout: '60 seconds',
  heartbeatTimeout: '15 seconds',
  retry: LIMITS.retry,
});

export async function acePush(document: unknown): Promise<BuiltPackage> {
  const parsed = pushSchema.safeParse(document);
  if (!parsed.success) throw invalidDocument('InvalidPush', schemaProblems(parsed.error));
  const push = parsed.data;
  const progress: PushProgress = { phase: 'building', steps: [] };
  setHandler(progressQuery, () => progress, { description: 'The phase, and the workflows of this push' });
  upsertSearchAttributes([{ key: SEARCH_ATTRIBUTE_KEYS.user, value: push.user }]);
  const enterPhase = (phase: PushProgress['phase'], failure?: string): void => {
    progress.phase = phase;
    setCurrentDetails(withCodeBlocks(`**${push.app} ${push.version}**: ${phase}`, failure));
    upsertSearchAttributes([{ key: SEARCH_ATTRIBUTE_KEYS.phase, value: phase }]);
  };
  try {
    const built = await run(push, progress, enterPhase);
    enterPhase('done');
    return built;
  } catch (error) {
    if (isCancellation(error)) enterPhase('cancelled');
    else enterPhase('failed', rootCauseOf(error).message);
    throw rootFailureOf(error);
  }
}

async function run(push: Push, progress: PushProgress, enterPhase: (phase: PushProgress['phase']) => void): Promise<BuiltPackage> {
  const { app, version, release } = push;
  const { steps } = progress;
  const runChild = async (kind: 'build' | 'release' | 'rollout', workflowId: string, argument: object): Promise<unknown> => {
    const handle = await startChild(kind === 'rollout' ? 'dayuRollout' : 'fuxiJob', {
      workflowId,
      args: [argument],
      parentClosePolicy: ParentClosePolicy.REQUEST_CANCEL,
      staticSummary: `${kind} ${app} ${version}`,
    });
    steps.push({ kind, workflowId, runId: handle.firstExecutionRunId });
    return await handle.result();
  };

  enterPhase('building');
  await runChild('build', buildId(push), await planBuild.executeWithOptions({ summary: `plan the build of ${version}` }, [push]));
  const built = await measureBuild.executeWithOptions({ summary: 'compute the checksum of the package' }, [push]);
  progress.built = built;
  await registerBuild.executeWithOptions({ summary: `register ${version}` }, [{ push, ...built }]);

  if (release !== undefined) {
    enterPhase('releasing');
    const plan = await planRelease.executeWithOptions({ summary: 'plan the release' }, [{ push, digest: built.digest }]);
    await runChild('release', releaseId(push), plan.job);
  }

  enterPhase('deploying');
  const result = (await runChild('rollout', rolloutWorkflowId(app, uuid4().slice(0, 6)), push.rollout)) as RolloutResult;
  if (result.outcome === 'done' || result.outcome === 'unchanged') return built;
  const message = `${result.outcome}${result.reason ? `: ${result.reason}` : ''}`;
  throw ApplicationFailure.create({ nonRetryable: true, type: 'RolloutFailed', message });
}
