import type { Clock } from '../../base/clock.ts';
import type { Logger } from '../../base/log.ts';
import { SIGNALS } from '../contract.ts';
import { applyPoolEvent, type PoolEffect, type PoolEvent } from '../core/pool/events.ts';
import { schedule } from '../core/pool/schedule.ts';
import { createPool, epochName, type Pool, requesterKey, type TaskMasterRun } from '../core/pool/state.ts';
import type { GrantSignal } from '../master-contract.ts';
import type { Outbox } from './outbox.ts';

export interface FuxiMasterOptions {
  epoch: number;
  outbox: Outbox;
  clock: Clock;
  log: Logger;
}

/** Applies each event to the pool (the scheduler's pure state), schedules containers, and sends the resulting signals to TaskMasters. */
export class FuxiMaster {
  readonly pool: Pool;
  readonly #outbox: Outbox;
  readonly #clock: Clock;
  readonly #log: Logger;
  #alarm: { atMs: number; timer: AbortController } | undefined;
  /** Called with the number of containers in each grant, and the number that were lost. */
  onContainers: { granted(containers: number): void; lost(containers: number): void } | undefined;

  constructor({ epoch, outbox, clock, log }: FuxiMasterOptions) {
    this.pool = createPool(epoch);
    this.#outbox = outbox;
    this.#clock = clock;
    this.#log = log;
  }

  get nowMs(): number {
    return this.#clock.nowMs();
  }

  /** @returns the grant for the TaskMaster with the key `replyTo`, if there is one. All other effects are sent as signals. */
  handle(event: PoolEvent, replyTo?: string): GrantSignal | undefined {
    const wasRecovering = this.pool.recovering !== undefined;
    const effects = applyPoolEvent(this.pool, event);
    const reply = this.#schedule(effects, replyTo);
    if (wasRecovering && !this.pool.recovering) this.#log.info({ containers: this.pool.containers.size }, 'fuxi-master.recovered');
    return reply;
  }

  close(): void {
    this.#alarm?.timer.abort();
  }

  #schedule(earlierEffects: PoolEffect[], replyTo?: string): GrantSignal | undefined {
    const { effects, wakeAtMs } = schedule(this.pool, this.nowMs);
    this.#wakeAt(wakeAtMs);
    let reply: GrantSignal | undefined;
    for (const effect of [...earlierEffects, ...effects]) {
      if (effect.kind === 'grant' && requesterKey(effect.to) === replyTo) reply = effect.signal;
      else void this.#outbox.send(effect.to, SIGNALS[effect.kind], effect.signal);
      this.#report(effect);
    }
    return reply;
  }

  #wakeAt(atMs: number | undefined): void {
    if (atMs === this.#alarm?.atMs) return;
    this.#alarm?.timer.abort();
    this.#alarm = undefined;
    if (atMs === undefined) return;
    const timer = new AbortController();
    this.#alarm = { atMs, timer };
    this.#clock.sleep(Math.max(1, atMs - this.nowMs), timer.signal).then(
      () => {
        this.#alarm = undefined;
        this.#schedule([]);
      },
      () => {},
    );
  }

  #report({ kind, to: { taskWorkflowId: to }, signal }: PoolEffect): void {
    const count = signal.containers.length;
    if (kind === 'grant') {
      this.#log.info({ to, number: signal.number, containers: signal.containers.map(({ id }) => id) }, 'containers.granted');
      this.onContainers?.granted(count);
    } else if (kind === 'giveBack') this.#log.info({ to, ...signal }, 'containers.asked-back');
    else {
      this.#log.warn({ to, ...signal }, 'containers.lost');
      this.onContainers?.lost(count);
    }
  }

  /** Asks all TaskMasters of a workflow to report what they want and hold. Resolves when the signal was delivered or the workflow has ended. */
  resync({ taskWorkflowId, taskRunId }: TaskMasterRun): Promise<void> {
    return this.#outbox.send({ taskWorkflowId, taskRunId }, SIGNALS.resync, { epoch: epochName(this.pool) });
  }
}
