/** Shows the steps of the workflow behind `feitian app push`: build, release command (from the Procfile), rollout. Ctrl-C stops only the display. */
import type { Client, WorkflowHandle } from '@temporalio/client';
import type { BuiltPackage, Push, PushProgress, PushStep } from '../../../services/ace/contract.ts';
import { shellWord } from '../../../services/base/shell-words.ts';
import { explainFailure } from '../../temporal/failure.ts';
import { followProgress, followWorkflow } from '../../temporal/follow-workflow.ts';
import { untilInterrupted } from '../../terminal/interrupt.ts';
import { formatBytes } from '../../terminal/units.ts';
import { type FollowContext, followAppJob } from './follow-app-job.ts';
import { followAppRollout } from './roll-out.ts';

interface Services extends Omit<FollowContext, 'signal'> {
  client: Client;
}

/** @returns undefined if interrupted */
export async function followPush(handle: WorkflowHandle, push: Push, services: Services): Promise<BuiltPackage | undefined> {
  let lastStep: PushStep | undefined;
  let shown = 0;
  const hasEnded = await untilInterrupted(async (signal) => {
    const onProgress = async (progress: PushProgress): Promise<undefined> => {
      for (const step of progress.steps.slice(shown)) {
        shown++;
        lastStep = step;
        await followStep(step, { push, progress, ...services, signal });
      }
    };
    return await followProgress(handle, onProgress, { signal }).catch(async (error) => {
      // Wait for the workflow to close, because the next push cannot start before that.
      await followWorkflow(handle, async () => undefined, { signal });
      throw error;
    });
  });
  if (hasEnded)
    return await handle.result().catch((error) => {
      throw new Error(explainFailure(error).message);
    });
  const goesOn = `the push of ${push.app} goes on`;
  services.say(isJob(lastStep) ? `${goesOn}; to end it: feitian job cancel ${shellWord(lastStep.workflowId)}` : goesOn);
  return undefined;
}

const isJob = (step: PushStep | undefined): step is PushStep & { kind: 'build' | 'release' } =>
  step?.kind === 'build' || step?.kind === 'release';

interface StepContext extends Services {
  push: Push;
  progress: PushProgress;
  signal: AbortSignal;
}

/** Follows one step of the push until it ends or the signal aborts. */
async function followStep(step: PushStep, { push, progress, client, ...context }: StepContext): Promise<void> {
  const { say, signal } = context;
  const { app, release } = push;
  const { workflowId, runId } = step;
  const handle = client.workflow.getHandle(workflowId);
  switch (step.kind) {
    case 'build':
      return await followAppJob({ handle, runId, what: 'build', advice: 'Correct it and push again' }, context);
    case 'release': {
      say(`releasing: ${release}`);
      const advice = `If it needs a variable, set it with: feitian app env ${app} NAME=VALUE. Or correct it. Then push again`;
      return await followAppJob({ handle, runId, what: 'release', advice }, context);
    }
    case 'rollout':
      say(`deploying, ${formatBytes(progress.built!.bytes)}`);
      return await followAppRollout(handle, app, signal);
  }
}
