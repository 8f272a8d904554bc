/**
 * Lets batches outlast an outage of Temporal. No heartbeat arrives during one, so afterwards the activities of all running batches time out, although
 * their nodes are well. Tubo keeps such a batch, or its result, and the TaskMaster takes it up again with the activity `resumeBatch`.
 */
import { type Clock, systemClock } from '../../../services/base/clock.ts';
import { type BatchHeartbeat, type BatchRequest, type BatchResult, FuxiError } from '../../../services/fuxi/contract.ts';

/** How long a batch without an activity, or a result, is kept at most. */
const KEEP_MS = 180_000;
/** How long the TaskMaster has to resume a batch, once Temporal answers again. */
const RESUME_MS = 45_000;
const POLL_MS = 1_000;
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
  activity: { heartbeat(details: BatchHeartbeat): void } | undefined;
  hasEnded: boolean;
}

const keyOf = ({ taskRunId, task, batch, container, attempts }: BatchRequest): string =>
  JSON.stringify([taskRunId, task, batch, container.id, attempts[0]]);

export class KeptBatches {
  readonly #runner: BatchRunner;
  readonly #isRunning: (workflowId: string, runId: string) => Promise<boolean>;
  readonly #clock: Clock;
  readonly #batches = new Map<string, KeptBatch>();

  constructor(runner: BatchRunner, isRunning: (workflowId: string, runId: string) => Promise<boolean>, clock: Clock = systemClock) {
    this.#runner = runner;
    this.#isRunning = isRunning;
    this.#clock = clock;
  }

  start(request: BatchRequest, activity: KeptBatch['activity']): KeptBatch {
    const [key, abort] = [keyOf(request), new AbortController()];
    const state = { request, abort, activity, session: this.#runner.liveSession(), hasEnded: false };
    const heartbeat = (details: BatchHeartbeat): void => state.activity?.heartbeat(details);
    const result = this.#runner.runBatch(request, { signal: abort.signal, heartbeat });
    const batch: KeptBatch = Object.assign(state, { result });
    this.#batches.set(key, batch);
    const forgetLater = async (): Promise<void> => {
      batch.hasEnded = true;
      await this.#clock.sleep(KEEP_MS, undefined, { ref: false });
      this.#batches.delete(key);
    };
    result.then(forgetLater, forgetLater);
    return batch;
  }

  find(request: BatchRequest): KeptBatch | undefined {
    return this.#batches.get(keyOf(request));
  }

  /** Kills a batch that has lost its activity, as soon as it is clear that no other will come. */
  async awaitResume(batch: KeptBatch): Promise<void> {
    const clock = this.#clock;
    const { taskWorkflowId, taskRunId } = batch.request;
    let untilMs = clock.monotonicMs() + KEEP_MS;
    let asking: Promise<void> | undefined;
    let doubts = 0;
    while (!batch.activity && !batch.hasEnded) {
      const session = this.#runner.liveSession();
      doubts = session === undefined ? doubts + 1 : 0;
      const isNodeLost = session === undefined ? doubts > DOUBTS_MAX : session !== (batch.session ?? session);
      if (isNodeLost || clock.monotonicMs() >= untilMs) return batch.abort.abort(new FuxiError('Killed', 'it was cancelled'));
      asking ??= this.#isRunning(taskWorkflowId, taskRunId)
        .then((isRunning) => {
          if (!isRunning) batch.abort.abort(new FuxiError('Killed', 'it was cancelled'));
          untilMs = Math.min(untilMs, clock.monotonicMs() + RESUME_MS);
        })
        .catch(() => {})
        .finally(() => (asking = undefined));
      await clock.sleep(POLL_MS, undefined, { ref: false });
    }
  }
}
