import type { Clock } from '../../base/clock.ts';
import { ReadTimes } from '../core/read-times.ts';

/** Interval at which all running reads are checked for delays. A timer for each read would cost more than a small read itself. */
const CHECK_MS = 5;

/** The result of a read from one server. `ask` has already handled a failure, so it is only passed on. */
export type ReadResult<T, F> = { value: T } | { failure: F };

/** A read that is this late means that the server hangs. Another server is then asked even if the hedging budget is spent. */
const STALL_MS = 1_000;

interface HedgeDeadline {
  readonly lateAtMs: number;
  late(): void;
}

export interface HedgedRead<R, T, F> {
  /** The replicas, in the order in which they are asked. */
  replicas: readonly R[];
  bytes: number;
  ask(replica: R, signal: AbortSignal): Promise<ReadResult<T, F>>;
  /** Called when a replica was repeatedly slower than the second one that was asked. */
  onStall(replica: R): void;
}

/** Hedged reads: if the first replica is late, a second one is asked too, within a budget (core/read-times.ts). Each client has one. */
export class HedgedReads {
  readonly #clock: Clock;
  readonly #times = new ReadTimes();
  readonly #deadlines = new Set<HedgeDeadline>();
  #checking = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns the first value from up to two replicas and cancels the slower request, or returns the failures. `asked`: replicas tried. */
  read<R extends { node: string }, T, F>({
    replicas,
    bytes,
    ask,
    onStall,
  }: HedgedRead<R, T, F>): Promise<{ value: T } | { failures: F[]; asked: number }> {
    return new Promise((resolve, reject) => {
      const failures: F[] = [];
      const running = new Map<R, { sinceMs: number; abort: AbortController }>();
      let asked = 0;
      let done = false;
      this.#times.refillBudget();

      const start = (): void => {
        const replica = replicas[asked++]!;
        const request = { sinceMs: this.#clock.monotonicMs(), abort: new AbortController() };
        running.set(replica, request);
        ask(replica, request.abort.signal).then(
          (result) => {
            running.delete(replica);
            if (done) return;
            if ('value' in result) {
              const nowMs = this.#clock.monotonicMs();
              this.#times.note(replica.node, bytes, nowMs - request.sinceMs);
              end();
              for (const [loser, { sinceMs, abort }] of running) {
                abort.abort();
                // The second server was asked later, so being overtaken does not mean that it is slow.
                if (loser === replicas[0] && this.#times.noteOvertaken(loser.node, bytes, nowMs - sinceMs)) onStall(loser);
              }
              resolve(result);
            } else {
              failures.push(result.failure);
              if (running.size > 0) return;
              end();
              resolve({ failures, asked });
            }
          },
          (error) => {
            end();
            reject(error);
          },
        );
      };
      const end = (): void => {
        done = true;
        if (deadline) this.#deadlines.delete(deadline);
      };

      let deadline: HedgeDeadline | undefined;
      const wait = (forMs: number, late: () => void): void => {
        deadline = { lateAtMs: this.#clock.monotonicMs() + forMs, late: () => !done && running.size > 0 && late() };
        this.#deadlines.add(deadline);
        if (!this.#checking) void this.#checkLateReads();
      };
      if (replicas.length > 1) {
        wait(this.#times.lateAfterMs(replicas[0]!.node, bytes), () => {
          if (this.#times.takeToken()) start();
          else wait(STALL_MS, start);
        });
      }
      start();
    });
  }

  async #checkLateReads(): Promise<void> {
    this.#checking = true;
    while (this.#deadlines.size > 0) {
      await this.#clock.sleep(CHECK_MS);
      const nowMs = this.#clock.monotonicMs();
      for (const deadline of this.#deadlines) {
        if (deadline.lateAtMs > nowMs) continue;
        this.#deadlines.delete(deadline);
        deadline.late();
      }
    }
    this.#checking = false;
  }
}
