import { REST_TICKS, RESTED_TICKS_MAX, TICK_MS } from '../core/member/settings.ts';

/** After activity, ticks are not batched for this long: one and a half election timeouts. */
const AWAKE_MS = 1_500;

/**
 * Schedules the ticks of a Nuwa server's Raft clock. Waking up costs far more than a tick, so a server of an idle group gets ticks in batches:
 * - A leader sleeps for REST_TICKS, and then sends one round of heartbeats.
 * - A follower takes its ticks when the heartbeats arrive, and sleeps a little longer (RESTED_TICKS_MAX). If the heartbeats are late, it gets single
 *   ticks. So it campaigns as early as it would without batching, and not at the same time as the other followers.
 * A batch never has more ticks than the planned sleep, so a process that was suspended does not conclude that its peers were silent.
 */
export class Ticker {
  readonly #onDue: () => void;
  readonly #nowMs: () => number;
  #timer: NodeJS.Timeout | undefined;
  #sinceMs: number;
  #plannedTicks = 1;
  #isDue = false;
  #awakeUntilMs = 0;

  constructor(onDue: () => void, nowMs = (): number => performance.now()) {
    this.#onDue = onDue;
    this.#nowMs = nowMs;
    this.#sinceMs = nowMs();
  }

  start(): void {
    this.wake();
    this.#plan(1);
  }

  stop(): void {
    clearTimeout(this.#timer);
  }

  /** Switches to single ticks for AWAKE_MS. @returns whether a batch is planned, which the next `take` cuts short */
  wake(): boolean {
    this.#awakeUntilMs = this.#nowMs() + AWAKE_MS;
    return this.#plannedTicks > 1;
  }

  /** Call this in each turn. `isFollowing`: the turn has a message from the leader. @returns the number of ticks to step before the turn's events */
  take({ isLeader, isFollowing }: { isLeader: boolean; isFollowing: boolean }): number {
    const nowMs = this.#nowMs();
    const isAwake = nowMs < this.#awakeUntilMs;
    const idleTicks = isLeader ? REST_TICKS : isFollowing ? RESTED_TICKS_MAX : 1;
    const nextTicks = isAwake ? 1 : idleTicks;
    const mustReplan = isAwake ? this.#plannedTicks > 1 : isFollowing;
    if (!this.#isDue && !mustReplan) return 0;
    const ticks = this.#isDue ? this.#plannedTicks : Math.min(this.#plannedTicks, Math.floor((nowMs - this.#sinceMs) / TICK_MS));
    this.#sinceMs = ticks === this.#plannedTicks ? nowMs : this.#sinceMs + ticks * TICK_MS;
    this.#plan(nextTicks);
    return ticks;
  }

  #plan(ticks: number): void {
    clearTimeout(this.#timer);
    [this.#plannedTicks, this.#isDue] = [ticks, false];
    this.#timer = setTimeout(
      () => {
        this.#isDue = true;
        this.#onDue();
      },
      Math.max(1, Math.ceil(this.#sinceMs + ticks * TICK_MS - this.#nowMs())),
    );
  }
}
