/** The state of `clusterUpgrade`. It is plain data, so that a run can hand it to the next. */
import type { SwitchStep, UpgradePhase, UpgradePlan, UpgradeProgress, UpgradeStep } from '../upgrade-contract.ts';

export interface UpgradeState {
  phase: UpgradePhase;
  to: string;
  plan?: UpgradePlan;
  /** What remains. The first is the current step. */
  steps: UpgradeStep[];
  /** The number of the current step. It only grows, also when the upgrade turns back. */
  number: number;
  /** The switches that undo the upgrade so far, newest first. Absent once Temporal's schema may have changed. */
  undo?: SwitchStep[] | undefined;
  /** Why the upgrade turned back. */
  cause?: string;
  isPaused: boolean;
  isAborted: boolean;
  /** Since when the current host has been in its trial or silent. Absent while the step can be left as it is. */
  busy?: { state: 'switching' | 'silent'; sinceMs: number } | undefined;
  /** What the current step waits for, or how the upgrade ended. */
  message: string;
  startedAtMs: number;
  finishedAtMs?: number;
}

export function initialState(to: string, nowMs: number): UpgradeState {
  return { phase: 'checking', to, steps: [], number: 0, undo: [], isPaused: false, isAborted: false, message: '', startedAtMs: nowMs };
}

export function completeStep(state: UpgradeState): void {
  const step = state.steps.shift()!;
  if (step.kind === 'switch' && state.phase === 'upgrading') state.undo?.unshift({ ...step, from: step.to, to: step.from });
  state.number++;
  state.message = '';
  if (state.phase === 'checking' && state.number === state.plan!.checks.length) state.phase = 'upgrading';
}

/**
 * Turns back after a failure or an abort. A host whose switch failed comes first: it has normally gone back by itself, and the step waits until it is
 * healthy. @returns why the upgrade must stop instead
 */
export function turnBack(state: UpgradeState, cause: string, failed?: UpgradeStep): string | undefined {
  if (state.phase === 'checking' && failed) return `${cause}\nNothing was changed`;
  const advice = 'The hosts stay as they are. Remove the cause, and run "feitian upgrade" again';
  if (state.phase === 'rolling-back') return `${state.cause}\nThe upgrade could not go back: ${cause}\n${advice}`;
  if (!state.undo) return `${cause}\nTemporal's upgrade has begun, so there is no way back. ${advice}`;
  state.steps = [...(failed?.kind === 'switch' ? [{ ...failed, from: failed.to, to: failed.from }] : []), ...state.undo];
  state.number++;
  state.phase = 'rolling-back';
  state.cause = cause;
  state.message = '';
  return undefined;
}

export function progressOf({
  phase,
  to,
  plan,
  steps,
  number,
  isPaused,
  busy,
  message,
  startedAtMs,
  finishedAtMs,
}: UpgradeState): UpgradeProgress {
  const common = { to, stepsDone: number, stepsLeft: steps.length, notes: plan?.notes ?? [], startedAtMs };
  if (finishedAtMs !== undefined) return { ...common, phase, message, finishedAtMs };
  const parts = [steps[0] && describeStep(steps[0]), message];
  return { ...common, phase: isPaused && !busy ? 'paused' : phase, message: parts.filter(Boolean).join(': ') };
}

export function describeStep(step: UpgradeStep): string {
  if (step.kind === 'switch')
    return `switch ${step.host} to ${step.from.release === step.to.release ? `Temporal ${step.to.temporal}` : step.to.release}`;
  switch (step.task.kind) {
    case 'prepare':
      return `install ${step.release} and its programs on ${step.hosts!.join(', ')}`;
    case 'replay':
      return 'replay the running workflows';
    case 'migrate':
      return 'migrate the tables';
    case 'schema':
      return `update the schema for Temporal ${step.task.temporal}`;
  }
}
