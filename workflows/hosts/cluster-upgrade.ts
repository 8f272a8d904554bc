/**
 * Brings all hosts to one release. The agents do the work, and short activities poll them, because the upgrade restarts every worker, Temporal and
 * Postgres. The old and the new release run this workflow in turn, so both must give the same commands for the same history.
 */
import {
  ApplicationFailure,
  CancellationScope,
  CancelledFailure,
  condition,
  continueAsNew,
  defineQuery,
  defineUpdate,
  proxyActivities,
  setCurrentDetails,
  setHandler,
  upsertSearchAttributes,
  workflowInfo,
} from '@temporalio/workflow';
import type { Activities } from '../../activities/index.ts';
import { withCodeBlocks } from '../../services/base/code-block.ts';
import { schemaProblems } from '../../services/base/problems.ts';
import {
  completeStep,
  describeStep,
  initialState,
  progressOf,
  turnBack,
  type UpgradeState,
} from '../../services/hosts/core/upgrade-state.ts';
import {
  UPGRADE_ID,
  type UpgradeDocument,
  type UpgradePhase,
  type UpgradeProgress,
  type UpgradeStep,
  upgradeDocumentSchema,
} from '../../services/hosts/upgrade-contract.ts';
import { SEARCH_ATTRIBUTE_KEYS } from '../fuxi/search-attributes.ts';
import { invalidDocument } from '../invalid-document.ts';
import { progressQuery } from '../long-work.ts';
import { rootCauseOf, rootFailureOf } from '../root-cause.ts';

const { beginUpgrade, advanceUpgrade, endUpgrade } = proxyActivities<Activities>({
  startToCloseTimeout: '10 minutes',
  heartbeatTimeout: '15 seconds',
  retry: { initialInterval: '500 milliseconds', maximumInterval: '5 seconds' },
});

/** Each poll of a step waits this much longer than the one before. */
const [POLL_MS, POLL_MS_MAX] = [250, 15_000];
/** A cancellation waits this long for a silent host, whose agent may only be restarting. */
const SILENCE_MS_MAX = 60_000;

export async function clusterUpgrade(input: unknown, carried?: UpgradeState): Promise<UpgradeProgress> {
  const parsed = upgradeDocumentSchema.safeParse(input);
  if (!parsed.success) throw invalidDocument('InvalidUpgrade', schemaProblems(parsed.error));
  if (workflowInfo().workflowId !== UPGRADE_ID)
    throw invalidDocument('InvalidUpgrade', [{ path: 'workflow id', message: `must be ${UPGRADE_ID}` }]);
  const upgrade = new Upgrade(parsed.data, carried ?? initialState(parsed.data.to, Date.now()));
  return await CancellationScope.nonCancellable(() => upgrade.main());
}

class Upgrade {
  readonly #document: UpgradeDocument;
  readonly #state: UpgradeState;
  readonly #run = workflowInfo().firstExecutionRunId;
  #isCancelled = false;

  constructor(document: UpgradeDocument, state: UpgradeState) {
    this.#document = document;
    this.#state = state;
    CancellationScope.current().cancelRequested.catch(() => (this.#isCancelled = true));
    const update = (
      name: string,
      description: string,
      change: Partial<UpgradeState>,
      refusal = (): string | undefined => undefined,
    ): void => {
      const validator = (): void => {
        const reason = state.finishedAtMs === undefined ? refusal() : `it is already ${state.phase}`;
        if (reason) throw new Error(reason);
      };
      setHandler(defineUpdate<void>(name), () => void Object.assign(state, change), { validator, description });
    };
    setHandler(progressQuery, () => progressOf(state), { description: 'The current step, and what it waits for' });
    setHandler(defineQuery<unknown>('plan'), () => state.plan ?? null, { description: 'What will be done; null until the plan is made' });
    update('pause', 'Finish the current host, and begin no other', { isPaused: true });
    update('resume', 'Continue after a pause', { isPaused: false });
    update('abort', 'Finish the current host, and then take all hosts back', { isAborted: true, isPaused: false }, () =>
      state.undo ? undefined : "Temporal's upgrade has begun, so there is no way back",
    );
    update('setRate', 'Always refused', {}, () => 'an upgrade has no rate: it changes one host at a time');
    upsertSearchAttributes([{ key: SEARCH_ATTRIBUTE_KEYS.user, value: document.user }]);
  }

  async main(): Promise<UpgradeProgress> {
    const [state, document] = [this.#state, this.#document];
    try {
      if (!state.plan) {
        const plan = await beginUpgrade.executeWithOptions({ summary: 'check the hosts and plan the upgrade' }, [
          { run: this.#run, document },
        ]);
        Object.assign(state, { plan, to: plan.to, steps: [...plan.checks, ...(document.check ? [] : plan.steps)] });
      }
      await this.#takeSteps();
    } catch (error) {
      await this.#end(error instanceof CancelledFailure ? 'cancelled' : 'failed', rootCauseOf(error).message);
      throw rootFailureOf(error);
    }
    if (state.steps.length > 0) return await continueAsNew<typeof clusterUpgrade>(document, state);
    const { steps } = state.plan!;
    if (state.cause) await this.#end('rolled-back', `${state.cause}\nAll hosts run what they ran before`);
    else if (steps.length === 0) await this.#end('done', `the cluster runs ${state.to} already`);
    else if (document.check)
      await this.#end('done', ['all checks have passed. The upgrade would:', ...steps.map(describeStep)].join('\n  '));
    else await this.#end('done', `all hosts run ${state.to}`);
    return progressOf(state);
  }

  /** Returns early when the history has grown long. */
  async #takeSteps(): Promise<void> {
    const state = this.#state;
    const { force, timeoutMs } = this.#document;
    for (let polls = 0; ; ) {
      const { busy } = state;
      if (!busy) await condition(() => !state.isPaused || this.#isCancelled || state.steps.length === 0);
      if (!busy && state.isAborted && !state.cause) this.#turnBack('the upgrade was aborted');
      const [step] = state.steps;
      if (!step) return;
      if (this.#isCancelled && (!busy || (busy.state === 'silent' && Date.now() - busy.sinceMs > SILENCE_MS_MAX)))
        throw new CancelledFailure(
          'the hosts stay as they are. Continue with "feitian upgrade", or go back with "feitian upgrade --rollback"',
        );
      if (workflowInfo().continueAsNewSuggested && !this.#isCancelled) return;

      if (step.kind === 'task' && step.task.kind === 'schema') state.undo = undefined;
      if (step.kind === 'switch') state.busy ??= { state: 'switching', sinceMs: Date.now() };
      const { message } = progressOf(state);
      this.#show(message);
      const outcome = await advanceUpgrade.executeWithOptions({ summary: message.slice(0, 100) }, [
        { id: { run: this.#run, number: state.number }, step, force, timeoutMs },
      ]);
      if (outcome.state !== 'switching' && outcome.state !== 'silent') state.busy = undefined;
      else if (outcome.state !== state.busy?.state) state.busy = { state: outcome.state, sinceMs: Date.now() };

      if (outcome.state === 'done') completeStep(state);
      else if (outcome.state === 'failed') this.#turnBack(`could not ${describeStep(step)}: ${outcome.reason}`, step);
      else {
        state.message = outcome.reason;
        await condition(() => this.#isCancelled && !state.busy, Math.min(++polls * POLL_MS, POLL_MS_MAX), { summary: 'wait for the step' });
        continue;
      }
      polls = 0;
    }
  }

  #show(message: string): void {
    const { phase } = this.#state;
    const title = this.#document.to === 'previous' ? 'Rollback' : 'Upgrade';
    setCurrentDetails(withCodeBlocks(`**${title} of the cluster**: ${phase === 'upgrading' ? 'running' : phase}`, message));
  }

  #turnBack(cause: string, failed?: UpgradeStep): void {
    const obstacle = turnBack(this.#state, cause, failed);
    if (obstacle) throw ApplicationFailure.nonRetryable(obstacle, 'UpgradeFailed');
  }

  async #end(phase: UpgradePhase, message: string): Promise<void> {
    Object.assign(this.#state, { phase, message, finishedAtMs: Date.now() });
    this.#show(message);
    upsertSearchAttributes([{ key: SEARCH_ATTRIBUTE_KEYS.phase, value: phase }]);
    await endUpgrade.executeWithOptions({ summary: 'record the end of the upgrade' }, [
      { run: this.#run, prunes: phase === 'done' && !this.#document.check },
    ]);
  }
}
