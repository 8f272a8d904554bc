/** Base class for the workflow state of long-running work, such as a backup: its phase, pause state, message, and start and end times. */
export class LongWorkState<Phase extends string> {
  paused = false;
  /** Rate limit in bytes or objects per second. Undefined means no limit, or the cluster's default. */
  rate: number | undefined;
  message = '';
  #phase: Phase;
  readonly #startedAtMs: number;
  #finishedAtMs: number | undefined;

  constructor(phase: Phase, startedAtMs: number) {
    this.#phase = phase;
    this.#startedAtMs = startedAtMs;
  }

  get phase(): Phase | 'paused' {
    return this.paused && !this.hasEnded ? 'paused' : this.#phase;
  }

  /** The current phase, ignoring a pause. */
  get unpausedPhase(): Phase {
    return this.#phase;
  }

  enter(phase: Phase): void {
    this.#phase = phase;
  }

  get hasEnded(): boolean {
    return this.#finishedAtMs !== undefined;
  }

  finish(phase: Phase, message: string, nowMs: number): void {
    this.#phase = phase;
    this.message = message;
    this.#finishedAtMs = nowMs;
  }

  get times(): { startedAtMs: number; finishedAtMs?: number } {
    return { startedAtMs: this.#startedAtMs, ...(this.#finishedAtMs === undefined ? {} : { finishedAtMs: this.#finishedAtMs }) };
  }
}

/**
 * The maximum duration of step number `step` (one activity). The first steps are short, so that progress is visible soon. Later ones are longer, so
 * that the history of a workflow of several days has less than ten thousand events.
 */
export function longStepMs(step: number): number {
  if (step < 10) return 3_000;
  if (step < 200) return 15_000;
  return step < 600 ? 60_000 : 600_000;
}
