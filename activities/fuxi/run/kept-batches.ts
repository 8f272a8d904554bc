/**
 * Paces the heartbeats of batches. Each is a write in Temporal, so they are frequent only while one may bring a cancellation.
 *
 * It also lets batches outlast an outage of Temporal. No heartbeat arrives during one, so afterwards the activities of all running batches time out, although
 * their nodes are well. Tubo keeps such a batch, or its result, and the TaskMaster takes it up again with the activity `resumeBatch`.
 */

import { type Clock, systemClock } from '../../../services/base/clock.ts';
import { type BatchSelector, RESUME_TIMEOUT_MS } from '../../../services/fuxi/attempt-contract.ts';
import type { BatchHeartbeat, BatchRequest, BatchResult } from '../../../services/fuxi/batch-contract.ts';
import { FuxiError } from '../../../services/fuxi/contract.ts';

const POLL_MS = 1_000;
/** A batch without an activity asks this rarely whether its workflow runs, since Temporal may be overloaded. */
const ASK_AGAIN_MS = 15_000;
/** A workflow with a heartbeat timeout of at most this announces no cancellations, so only frequent heartbeats deliver them. */
const SHORT_TIMEOUT_MS = 8_000;
/** A session that is in doubt for this many polls has probably expired. */
const DOUBTS_MAX = 3;

export interface BatchRunner {
  runBatch(request: BatchRequest, control: { signal: AbortSignal; heartbeat: (details: BatchHeartbeat) => void }): Promise<BatchResult>;
  /** The id of the node's session in Nuwa, unless that is in doubt. The node's containers are taken back when it ends. */
  liveSession(): string | undefined;
}

export interface KeptBatch {
  readonly request: BatchRequest;
  readonly result: Promise<BatchResult>;
  readonly abort: AbortController;
  readonly session: string | undefined;
  /** The activity that reports the batch now. */
  activity: { info: { heartbeatTimeoutMs?: number }; heartbeat(details: BatchHeartbeat): void } | undefined;
  hasEnded: boolean;
}

const keyOf = ({ taskRunId, task, batch, container, attempts }: BatchRequest): string =>
  JSON.stringify([taskRunId, task, batch, container.id, attempts[0]]);

const selectorKey = ({ taskRunId, container, batch }: BatchSelector): string => JSON.stringify([taskRunId, container, batch]);

export class KeptBatches {
  readonly #runner: BatchRunner;
  readonly #isRunning: (workflowId: string, runId: string) => Promise<boolean>;
  readonly #clock: Clock;
  readonly #createdAtMs: number;
  readonly #batches = new Map<string, KeptBatch>();
  readonly #cancelled = new Set<string>();

  constructor(runner: BatchRunner, isRunning: (workflowId: string, runId: string) => Promise<boolean>, clock: Clock = systemClock) {
    this.#runner = runner;
    this.#isRunning = isRunning;
    this.#clock = clock;
    this.#createdAtMs = clock.nowMs();
  }

  start(request: BatchRequest, activity: KeptBatch['activity']): KeptBatch {
    const [key, abort] = [keyOf(request), new AbortController()];
    const state = { request, abort, activity, session: this.#runner.liveSession(), hasEnded: false };
    let sentAtMs = this.#clock.monotonicMs();
    const heartbeat = (details: BatchHeartbeat): void => {
      const [nowMs, timeoutMs = 0] = [this.#clock.monotonicMs(), state.activity?.info.heartbeatTimeoutMs];
      // Nobody may be able to tell a node that has lost its session.
      const mayBeCancelled =
        timeoutMs <= SHORT_TIMEOUT_MS ||
        this.#isCancelled(request) ||
        this.#runner.liveSession() !== (state.session ??= this.#runner.liveSession());
      if (!mayBeCancelled && nowMs - sentAtMs < timeoutMs / 2) return;
      sentAtMs = nowMs;
      state.activity?.heartbeat(details);
    };
    const result = this.#runner.runBatch(request, { signal: abort.signal, heartbeat });
    const batch: KeptBatch = Object.assign(state, { result });
    this.#batches.set(key, batch);
    const forgetLater = async (): Promise<void> => {
      batch.hasEnded = true;
      await this.#clock.sleep(RESUME_TIMEOUT_MS, undefined, { ref: false });
      this.#batches.delete(key);
    };
    result.then(forgetLater, forgetLater);
    return batch;
  }

  /** The workflow's decision may not be stored yet, so the batches go on until Temporal confirms it. They may also be yet to arrive. */
  expectCancellation(batches: BatchSelector): void {
    const key = selectorKey(batches);
    this.#cancelled.add(key);
    void this.#clock.sleep(RESUME_TIMEOUT_MS, undefined, { ref: false }).then(() => this.#cancelled.delete(key));
  }

  #isCancelled({ taskRunId, container, batch }: BatchRequest): boolean {
    return (
      this.#cancelled.size > 0 &&
      [{ taskRunId }, { taskRunId, container: container.id, batch }].some((each) => this.#cancelled.has(selectorKey(each)))
    );
  }

  find(request: BatchRequest): KeptBatch | undefined {
    return this.#batches.get(keyOf(request));
  }

  /** Whether `find` has each batch that has arrived since then. */
  knowsAllSince(atMs: number): boolean {
    return atMs >= Math.max(this.#createdAtMs, this.#clock.nowMs() - RESUME_TIMEOUT_MS);
  }

  /** Kills a batch that has lost its activity, as soon as it is clear that no other will come. */
  async awaitResume(batch: KeptBatch): Promise<void> {
    const clock = this.#clock;
    const { taskWorkflowId, taskRunId } = batch.request;
    let untilMs = Number.POSITIVE_INFINITY;
    let asking: Promise<void> | undefined;
    let [doubts, askAtMs] = [0, 0];
    while (!batch.activity && !batch.hasEnded) {
      const session = this.#runner.liveSession();
      doubts = session === undefined ? doubts + 1 : 0;
      const isNodeLost = session === undefined ? doubts > DOUBTS_MAX : session !== (batch.session ?? session);
      if (isNodeLost || this.#isCancelled(batch.request) || clock.monotonicMs() >= untilMs)
        return batch.abort.abort(new FuxiError('Killed', 'it was cancelled'));
      if (clock.monotonicMs() >= askAtMs)
        asking ??= this.#isRunning(taskWorkflowId, taskRunId)
          .then((isRunning) => {
            if (!isRunning) batch.abort.abort(new FuxiError('Killed', 'it was cancelled'));
            askAtMs = clock.monotonicMs() + ASK_AGAIN_MS;
            untilMs = Math.min(untilMs, clock.monotonicMs() + RESUME_TIMEOUT_MS);
          })
          .catch(() => {})
          .finally(() => (asking = undefined));
      await clock.sleep(POLL_MS, undefined, { ref: false });
    }
  }
}
