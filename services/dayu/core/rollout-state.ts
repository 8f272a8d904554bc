/**
 * The state of a running rollout, as plain data that the workflow updates: which node may start now, and which requests are allowed. A *step* is the
 * deployment to one node. Invariants:
 * 1. While the rollout goes forward, at most `maxUnavailable` nodes are *out of service* (deploying, failed or rollingBack). A failed node stays in
 *    this count, so retrying it takes no further node out of service.
 * 2. Steps only change state as in `STEP_TRANSITIONS`, and phases only as in `PHASE_TRANSITIONS`.
 * 3. After `stop`, nothing goes forward any more.
 */
import { assertInvariant } from '../../base/assert.ts';
import type { Instance } from '../agent-contract.ts';
import {
  DayuError,
  NO_VERSION,
  type Rollout,
  type RolloutPhase,
  type RolloutPlan,
  type RolloutProgress,
  type RolloutResult,
  type StepState,
} from '../contract.ts';

const STEP_TRANSITIONS: Readonly<Record<StepState, readonly StepState[]>> = {
  pending: ['deploying', 'rollingBack'], // An earlier plan may have changed the node.
  deploying: ['healthy', 'failed'],
  healthy: ['failed', 'rollingBack'],
  failed: ['deploying', 'rollingBack'],
  rollingBack: ['rolledBack', 'failed'],
  rolledBack: [],
  // States of a removal, which has no waves and no rollback.
  removing: [],
  removed: [],
};

/** `paused` is not a phase here but a flag, so that the rollout can continue in the phase in which it was paused. */
type Phase = Exclude<RolloutPhase, 'paused' | 'removed'>;
const FINAL_PHASES = ['done', 'unchanged', 'rolledBack', 'aborted', 'failed'] as const satisfies Phase[];
const PHASE_TRANSITIONS: Readonly<Record<Phase, readonly Phase[]>> = {
  planning: ['rolling', 'unchanged', 'aborted', 'rollingBack', 'failed'],
  rolling: ['baking', 'rollingBack', 'aborted', 'failed'],
  baking: ['rolling', 'waiting', 'done', 'rollingBack', 'aborted', 'failed'],
  waiting: ['rolling', 'rollingBack', 'aborted', 'failed'],
  rollingBack: ['rolledBack', 'failed'],
  done: [],
  unchanged: [],
  rolledBack: [],
  aborted: [],
  failed: [],
};

/** Why the rollout is interrupted: a user's request, a cancellation, or a failed gate (the check of a wave's new instances). */
export type Interruption = { kind: 'abort' | 'rollback' | 'gate'; reason: string };

interface Step {
  state: StepState;
  from?: string;
  to: string;
  /** Number of the wave, starting at 1. */
  wave: number;
  message?: string;
  /** The step's failure is newer than the last start or resume, so nothing else may start. Resuming clears this, and the step is retried. */
  fresh?: boolean;
  /** The version that an earlier plan has given the node. */
  reached?: string;
}

export class RolloutState {
  plan: RolloutPlan | undefined;
  stopped: Interruption | undefined;
  paused = false;
  approved = false;
  #phase: Phase = 'planning';
  #wave = 0;
  #traffic: string | undefined;
  readonly #rollout: Rollout;
  readonly #startedAtMs: number;
  readonly #steps = new Map<string, Step>();
  /** Changed nodes, in the order of their last change. */
  readonly #changedNodes: string[] = [];
  #reason: string | undefined;
  #finishedAtMs: number | undefined;

  constructor(rollout: Rollout, nowMs: number) {
    this.#rollout = rollout;
    this.#startedAtMs = nowMs;
  }

  get phase(): RolloutPhase {
    return this.paused && !this.ended ? 'paused' : this.#phase;
  }

  get ended(): boolean {
    return (FINAL_PHASES as readonly Phase[]).includes(this.#phase);
  }

  // ---- phases of the rollout ----

  recordPlan(plan: RolloutPlan): void {
    this.plan = plan;
    for (const [i, { steps }] of plan.waves.entries())
      for (const { node, ...step } of steps) this.#steps.set(node, { ...step, state: 'pending', wave: i + 1 });
  }

  /** Replaces the current wave and all later ones. A rollback still returns each node to what it ran before the rollout. */
  replacePlan(rest: RolloutPlan): void {
    const passed = this.plan!.waves.slice(0, this.#wave - 1);
    for (const node of rest.lost ?? []) this.forget(node);
    for (const [node, { state }] of this.#steps) if (state === 'pending') this.#steps.delete(node);
    for (const [i, { steps }] of rest.waves.entries())
      for (const { node, ...step } of steps) {
        const { state, message: _, ...earlier } = this.#steps.get(node) ?? (step as Step);
        const reached = state === 'healthy' ? { reached: earlier.to } : {};
        this.#steps.set(node, { ...earlier, ...reached, to: step.to, state: 'pending', wave: this.#wave + i });
      }
    this.plan = {
      ...rest,
      waves: [...passed, ...rest.waves],
      unchanged: rest.unchanged.filter((node) => !this.#steps.has(node)),
      lost: [...(this.plan!.lost ?? []), ...(rest.lost ?? [])],
    };
  }

  /** Leaves out a node that is down and has no placement any more. */
  forget(node: string): void {
    this.#steps.delete(node);
  }

  enter(phase: Phase, nowMs: number, reason?: string): void {
    if (phase === this.#phase) return; // the wave is retried
    assertInvariant(PHASE_TRANSITIONS[this.#phase].includes(phase), `a rollout does not go from ${this.#phase} to ${phase}`);
    this.#phase = phase;
    if (reason !== undefined) this.#reason = reason;
    if (this.ended) this.#finishedAtMs = nowMs;
  }

  beginWave(wave: number): void {
    this.#wave = wave;
  }

  /** Records the new version's share of the requests; undefined if it is not limited. */
  limitTraffic(share: string | undefined): void {
    this.#traffic = share;
  }

  becomeDeploying(node: string): void {
    this.#move(node, 'deploying');
    this.#touch(node);
  }

  becomeHealthy(node: string): void {
    this.#move(node, 'healthy');
  }

  /** Records the HTTP response statistics (`answers`) of a node that has passed its gate. */
  noteAnswers(node: string, instances: readonly Pick<Instance, 'role' | 'answers'>[]): void {
    const texts = new Set(instances.flatMap(({ role, answers }) => (answers === undefined ? [] : `${role}: ${answers}`)));
    if (texts.size > 0) this.#step(node).message = [...texts].join('. ');
  }

  becomeFailed(node: string, message: string): void {
    this.#move(node, 'failed', message);
    this.#step(node).fresh = true;
  }

  becomeRollingBack(node: string): void {
    this.#move(node, 'rollingBack', this.#step(node).message);
  }

  becomeRolledBack(node: string): void {
    this.#move(node, 'rolledBack', this.#step(node).message);
  }

  /** Pauses the rollout, because a gate failed and a person must decide what to do. */
  holdAt(reason: string): void {
    this.paused = true;
    this.#reason = reason;
  }

  stop(stop: Interruption): void {
    this.stopped ??= stop;
    this.paused = false;
    this.#reason = this.stopped.reason;
  }

  pause(): void {
    this.paused = true;
  }

  /** Continues the rollout. Failed steps will be retried. */
  resume(): void {
    this.paused = false;
    this.#reason = undefined;
    for (const step of this.#steps.values()) step.fresh = false;
  }

  approve(): void {
    this.approved = true;
  }

  // ---- what may start now ----

  /** The next node of this wave (starting at 1) that may be deployed now. */
  next(wave: number): string | undefined {
    if (this.stopped || this.paused || this.gateFailure(wave) !== undefined) return undefined;
    const ofWave = this.#ofWave(wave);
    const failedStep = ofWave.find(([, { state }]) => state === 'failed'); // it is already out of service
    if (failedStep) return failedStep[0];
    if (this.outOfService().length >= this.plan!.maxUnavailable) return undefined;
    return ofWave.find(([, { state }]) => state === 'pending')?.[0];
  }

  /** Whether nothing of this wave is running, and nothing more will start by itself. */
  settled(wave: number): boolean {
    const ofWave = this.#ofWave(wave);
    if (ofWave.some(([, { state }]) => state === 'deploying')) return false;
    return this.stopped !== undefined || this.gateFailure(wave) !== undefined || ofWave.every(([, { state }]) => state === 'healthy');
  }

  /** Why the wave may not pass its gate, for example `canary node-1: StartFailed: …`. */
  gateFailure(wave: number): string | undefined {
    const failed = this.#ofWave(wave).find(([, { state, fresh }]) => state === 'failed' && fresh);
    return failed && `${this.#kindOf(wave)}${this.#kindOf(wave) === 'wave' ? ` ${wave},` : ''} ${failed[0]}: ${failed[1].message}`;
  }

  outOfService(): string[] {
    return [...this.#steps]
      .filter(([, { state }]) => state === 'deploying' || state === 'failed' || state === 'rollingBack')
      .map(([node]) => node);
  }

  nodesOf(wave: number): string[] {
    return this.#ofWave(wave).map(([node]) => node);
  }

  /** The nodes to roll back, in order: first those that are already out of service, then the most recently changed ones. */
  changed(): string[] {
    const newestFirst = this.#changedNodes.filter((node) => this.#steps.has(node)).reverse();
    const isFailed = (node: string): boolean => this.#step(node).state === 'failed';
    return [...newestFirst.filter(isFailed), ...newestFirst.filter((node) => !isFailed(node))];
  }

  /** Whether a person must approve the rollout before the next wave. */
  needsApproval(wave: number): boolean {
    const [current, next] = [this.plan!.waves[wave - 1], this.plan!.waves[wave]];
    return this.#rollout.approval && !this.approved && current?.kind === 'canary' && next?.kind === 'wave';
  }

  /** The canary traffic shares that the new version gets, one after the other, after this wave. Only the last canary wave goes beyond the first. */
  sharesAfter(wave: number): readonly string[] {
    const { traffic = [] } = this.#rollout;
    const [current, next] = [this.plan!.waves[wave - 1], this.plan!.waves[wave]];
    if (current?.kind !== 'canary') return [];
    return next?.kind === 'canary' ? traffic.slice(0, 1) : traffic;
  }

  // ---- answers to queries ----

  /** The name of a wave, such as `wave 2/3`. */
  waveName(wave: number): string {
    return `${this.#kindOf(wave)} ${wave}/${this.plan!.waves.length}`;
  }

  step(node: string): Readonly<Step> {
    return this.#step(node);
  }

  progress(): RolloutProgress {
    const { application, version } = this.#rollout;
    const nodes: RolloutProgress['nodes'] = {};
    for (const [node, { fresh: _fresh, reached: _reached, ...step }] of this.#steps) nodes[node] = step;
    return {
      application,
      version,
      phase: this.phase,
      wave: this.#wave,
      waves: this.plan?.waves.length ?? 0,
      ...(this.#traffic === undefined ? {} : { traffic: this.#traffic }),
      nodes,
      ...(this.#reason === undefined ? {} : { reason: this.#reason }),
      startedAtMs: this.#startedAtMs,
      ...(this.#finishedAtMs === undefined ? {} : { finishedAtMs: this.#finishedAtMs }),
    };
  }

  /** In the result, `nodes` has the version that each target node should run now. Nodes that should run nothing are left out. */
  result(): RolloutResult {
    const nodes: Record<string, string> = {};
    for (const node of this.plan?.unchanged ?? []) nodes[node] = this.#rollout.version;
    for (const [node, { state, from, to, reached }] of this.#steps) {
      const runs = state === 'healthy' ? to : (state === 'pending' && reached) || from;
      if (runs !== undefined && runs !== NO_VERSION) nodes[node] = runs;
    }
    const outcome = this.#phase as RolloutResult['outcome'];
    return { outcome, nodes, ...(this.#reason === undefined ? {} : { reason: this.#reason }) };
  }

  // ---- checks of requests ----

  assertCanPause(): void {
    this.#assertGoesForward();
    if (this.paused) throw new DayuError('InvalidRollout', 'the rollout is already paused');
  }

  assertCanResume(): void {
    this.#assertGoesForward();
    if (!this.paused) throw new DayuError('InvalidRollout', 'the rollout is not paused');
  }

  assertCanApprove(): void {
    this.#assertGoesForward();
    if (this.#phase !== 'waiting') throw new DayuError('InvalidRollout', `nothing is waiting for approval: the rollout is ${this.phase}`);
    if (this.approved) throw new DayuError('InvalidRollout', 'the rollout is already approved');
  }

  /** Checks whether `abort` and `rollback` are possible. */
  assertCanStop(): void {
    this.#assertGoesForward();
  }

  #assertGoesForward(): void {
    if (this.ended || this.#phase === 'rollingBack') throw new DayuError('InvalidRollout', `the rollout is ${this.#phase}`);
    if (this.stopped) throw new DayuError('InvalidRollout', `the rollout is being stopped: ${this.stopped.reason}`);
  }

  #kindOf(wave: number): string {
    return this.plan!.waves[wave - 1]!.kind;
  }

  #ofWave(wave: number): [string, Step][] {
    return [...this.#steps].filter(([, step]) => step.wave === wave);
  }

  #step(node: string): Step {
    const step = this.#steps.get(node);
    assertInvariant(step, `${node} is in the plan`);
    return step;
  }

  #move(node: string, state: StepState, message?: string): void {
    const step = this.#step(node);
    assertInvariant(STEP_TRANSITIONS[step.state].includes(state), `${node} does not go from ${step.state} to ${state}`);
    step.state = state;
    if (message === undefined) delete step.message;
    else step.message = message;
  }

  #touch(node: string): void {
    const at = this.#changedNodes.indexOf(node);
    if (at >= 0) this.#changedNodes.splice(at, 1);
    this.#changedNodes.push(node);
  }
}
