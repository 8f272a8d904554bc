/**
 * Shared logic of long-running workflows, such as a backup, disk balancing, or adding nodes. Users can query the plan and progress, pause and resume
 * the work, change its rate, and cancel it. A failure reports the root cause.
 *
 * Long work is a series of *steps*. A step is an activity that, once cancelled, starts nothing new and returns what it has done. A pause or a new
 * rate cancels the running steps, so both take effect at once. Long work can start a child workflow, which follows its pauses and rate.
 */
import {
  CancellationScope,
  CancelledFailure,
  type ChildWorkflowHandle,
  type ChildWorkflowOptions,
  ContinueAsNew,
  condition,
  defineQuery,
  defineSignal,
  defineUpdate,
  getExternalWorkflowHandle,
  isCancellation,
  ParentClosePolicy,
  setCurrentDetails,
  setHandler,
  startChild,
  upsertSearchAttributes,
  type Workflow,
  workflowInfo,
} from '@temporalio/workflow';
import type { LongWorkState } from '../services/base/long-state.ts';
import { SEARCH_ATTRIBUTE_KEYS } from './fuxi/search-attributes.ts';
import { rootCauseOf, rootFailureOf } from './root-cause.ts';

export const progressQuery = defineQuery<unknown>('progress');
const planQuery = defineQuery<unknown>('plan');
const pauseUpdate = defineUpdate<void>('pause');
const resumeUpdate = defineUpdate<void>('resume');
const setRateUpdate = defineUpdate<void, [perSecond: number | null]>('setRate');
/** From the parent to its child: the current pause state and rate. */
const followSignal = defineSignal<[PauseAndRate]>('follow');
/** From the child to its parent: the answer to the child's query `progress`. */
const childProgressSignal = defineSignal<[unknown]>('childProgress');

const RENEW_HOLD_MS = 1_800_000;

interface PauseAndRate {
  paused: boolean;
  rate: number | null;
}

type State<Phase extends string> = Pick<
  LongWorkState<Phase | 'failed' | 'cancelled'>,
  'paused' | 'rate' | 'phase' | 'hasEnded' | 'finish'
> & {
  progress(): unknown;
  /** Work without this field has no query `plan`. */
  plan?: unknown;
};

export interface LongWorkOptions {
  user: string;
  /** The text that the Temporal Web UI shows. */
  details(): string;
  /** The unit of the rate. */
  unit: 'bytes' | 'objects' | 'items';
  /** @default any whole number */
  rateMax?: number;
  /** Describes the limit that applies if no rate is set. @default 'no limit' */
  withoutRate?: string;
  /** Whether running steps can be cancelled. A function, so that it can call `patched`. @default true */
  endsStepsEarly?(): boolean;
  /** Whether a new rate adds an event to the history, as a phase change does. Backups opt out, so that their histories replay. @default true */
  recordsRate?: boolean;
}

export interface EndingOptions {
  /** Rolls back the work if it fails or is cancelled. */
  undo?: (error: unknown) => Promise<void>;
  /** The message shown if the work is cancelled. */
  cancelled?: string;
}

export class LongWork<Phase extends string> {
  readonly #state: State<Phase>;
  readonly #options: LongWorkOptions;
  readonly #steps = new Set<CancellationScope>();
  #child: ChildWorkflowHandle<Workflow> | undefined;

  constructor(state: State<Phase>, settings: LongWorkOptions) {
    this.#state = state;
    this.#options = settings;
    const { unit, rateMax = Number.MAX_SAFE_INTEGER, withoutRate = 'no limit' } = settings;
    const validator = (): void => this.#assertRunning();
    setHandler(progressQuery, () => state.progress(), { description: 'The phase, what is done, and what remains' });
    if ('plan' in state) setHandler(planQuery, () => state.plan ?? null, { description: 'What will be done; null until the plan is made' });
    setHandler(pauseUpdate, () => this.#pause(true), { validator, description: 'Start nothing new; what is being copied is finished' });
    setHandler(resumeUpdate, () => this.#pause(false), { validator, description: 'Continue after a pause' });
    setHandler(setRateUpdate, (rate) => this.#setRate(rate), {
      validator: (rate) => {
        this.#assertRunning();
        if (rate !== null && !(Number.isSafeInteger(rate) && rate > 0 && rate <= rateMax))
          throw new Error(`the rate must be a whole number of ${unit} per second from 1 to ${rateMax}, or null`);
      },
      description: `Limit the work to this many ${unit} per second; null: ${withoutRate}`,
    });
    setHandler(followSignal, (pace) => this.#follow(pace));
    upsertSearchAttributes([{ key: SEARCH_ATTRIBUTE_KEYS.user, value: settings.user }]);
    this.record();
  }

  /** Runs `body`, and records why if it fails or is cancelled. */
  async main<T>(body: () => Promise<T>, { undo, cancelled = 'cancelled; what was done stays done' }: EndingOptions = {}): Promise<T> {
    try {
      return await body();
    } catch (error) {
      if (error instanceof ContinueAsNew) throw error;
      await CancellationScope.nonCancellable(async () => {
        await undo?.(error);
        if (isCancellation(error)) this.end('cancelled', cancelled);
        else this.end('failed', rootCauseOf(error).message);
        await this.report();
      });
      throw rootFailureOf(error);
    }
  }

  end(phase: Phase | 'failed' | 'cancelled', message: string): void {
    this.#state.finish(phase, message, Date.now());
    this.record();
  }

  /**
   * Runs one step, and passes its result, even a partial one, to `onResult`. @returns undefined if a pause or a new rate cancelled the step before it
   * began; the caller should then run it again
   */
  async step<T>(run: () => Promise<T>, onResult: (result: T) => void): Promise<T | undefined> {
    const scope = new CancellationScope();
    this.#steps.add(scope);
    try {
      const result = await scope.run(run);
      onResult(result);
      if (CancellationScope.current().consideredCancelled) throw new CancelledFailure('cancelled');
      return result;
    } catch (error) {
      if (!isCancellation(error) || CancellationScope.current().consideredCancelled) throw error;
      return undefined;
    } finally {
      this.#steps.delete(scope);
    }
  }

  async waitWhilePaused(): Promise<void> {
    await condition(() => !this.#state.paused);
  }

  /** Waits while the work is paused, and calls `hold` every half hour, to renew leases that expire after an hour. */
  async holdWhilePaused(hold: () => Promise<void>): Promise<void> {
    while (this.#state.paused) {
      await hold();
      await condition(() => !this.#state.paused, RENEW_HOLD_MS, { summary: 'paused' });
    }
  }

  /** Runs other long work as a child that follows this one's pauses and rate. `onProgress` gets the child's progress after each step. */
  async child<Progress>(
    type: string,
    options: ChildWorkflowOptions & { args: [unknown] },
    onProgress: (progress: Progress) => void,
  ): Promise<void> {
    // The child's options were built with the current rate.
    const { rate } = this.#state;
    await this.waitWhilePaused();
    setHandler(childProgressSignal, (progress) => {
      onProgress(progress as Progress);
      this.show();
    });
    const child = await startChild(type, { ...options, parentClosePolicy: ParentClosePolicy.REQUEST_CANCEL });
    this.#child = child;
    try {
      // The pause state or the rate may have changed while the child was being started.
      if (this.#state.paused || this.#state.rate !== rate) this.#signalChild();
      await child.result();
    } finally {
      this.#child = undefined;
    }
  }

  /** Sends the progress to the parent workflow, if there is one. */
  async report(): Promise<void> {
    const { parent } = workflowInfo();
    if (!parent) return;
    const signalled = getExternalWorkflowHandle(parent.workflowId, parent.runId).signal(childProgressSignal, this.#state.progress());
    await signalled.catch(() => {}); // The parent may have been terminated.
  }

  /** Shows the progress in the Temporal Web UI. */
  show(): void {
    setCurrentDetails(this.#options.details());
  }

  /** Like `show`, and also updates the phase's search attribute. This adds an event to the history. */
  record(): void {
    this.show();
    upsertSearchAttributes([{ key: SEARCH_ATTRIBUTE_KEYS.phase, value: this.#state.phase }]);
  }

  #assertRunning(): void {
    if (this.#state.hasEnded) throw new Error(`it is already ${this.#state.phase}`);
  }

  #pause(paused: boolean): void {
    this.#state.paused = paused;
    if (paused) this.#endSteps();
    this.#signalChild();
    this.record();
  }

  #setRate(rate: number | null): void {
    this.#state.rate = rate ?? undefined;
    this.#endSteps();
    this.#signalChild();
    if (this.#options.recordsRate ?? true) this.record();
  }

  #endSteps(): void {
    if (this.#steps.size === 0 || !(this.#options.endsStepsEarly?.() ?? true)) return;
    for (const scope of this.#steps) scope.cancel();
  }

  #signalChild(): void {
    const pace: PauseAndRate = { paused: this.#state.paused, rate: this.#state.rate ?? null };
    this.#child?.signal(followSignal, pace).catch(() => {}); // The child may have just ended.
  }

  #follow({ paused, rate }: PauseAndRate): void {
    if (this.#state.hasEnded) return;
    if (rate !== (this.#state.rate ?? null)) this.#setRate(rate);
    if (paused !== this.#state.paused) this.#pause(paused);
  }
}
