import { LongWorkState } from './long-state.ts';

/** The result of one step (a time slice) of long-running work that a service does incrementally, such as emptying a bucket. */
export interface WorkStep {
  objects: number;
  bytes: number;
  /** Position at which the next step resumes. */
  cursor?: string | undefined;
  done: boolean;
  /** Summary for the user, shown when the work ends. */
  message: string;
  /** Why the work can't go on at the moment, as text for the user. If set, the next step should be delayed. */
  obstacle?: string | undefined;
}

/** State that one run of a workflow passes to the next (continue-as-new). */
export interface ContinuedState {
  startedAtMs: number;
  objects: number;
  bytes: number;
  paused: boolean;
  cursor?: string | undefined;
}

/** The progress of a workflow that drives such work step by step (workflows/run-steps.ts). */
export class SteppedState extends LongWorkState<'running' | 'paused' | 'done' | 'failed' | 'cancelled'> {
  cursor: string | undefined;
  objects: number;
  bytes: number;

  constructor(rate: number | undefined, carried: ContinuedState | undefined, nowMs: number) {
    super('running', carried?.startedAtMs ?? nowMs);
    this.rate = rate;
    this.paused = carried?.paused ?? false;
    this.cursor = carried?.cursor;
    this.objects = carried?.objects ?? 0;
    this.bytes = carried?.bytes ?? 0;
  }

  recordStep({ objects, bytes, cursor, obstacle = '' }: WorkStep): void {
    this.objects += objects;
    this.bytes += bytes;
    this.cursor = cursor;
    this.message = obstacle;
  }

  get carried(): ContinuedState {
    const { cursor, paused, times, objects, bytes } = this;
    const carried = { startedAtMs: times.startedAtMs, objects, bytes, paused };
    return cursor === undefined ? carried : { ...carried, cursor };
  }
}
