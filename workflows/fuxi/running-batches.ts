/** The activities of a TaskMaster's batches. Their heartbeats are rare, so neither a cancellation nor a lost node waits for one. */
import { CancellationScope, proxySinks, workflowInfo } from '@temporalio/workflow';
import type { BatchSinks } from '../../services/fuxi/attempt-contract.ts';
import type { Attempt, Batch } from '../../services/fuxi/core/task-master/batch.ts';

const { tubo } = proxySinks<BatchSinks>();

/** In a larger task, heartbeats and starts compete for the same few workflows, which Temporal writes one transaction at a time. */
const SMALL_TASK_INSTANCES_MAX = 50;

/**
 * Tubo sends a heartbeat after half of the timeout. A timeout restarts nothing (resume-batch.ts); it only bounds the wait for a start or a result
 * that Temporal has lost. A live Tubo starts a batch at once, so one that does not can't reach Temporal.
 */
export const batchTimeouts = (instances: number): { heartbeatTimeout: number; scheduleToStartTimeout: number } =>
  instances <= SMALL_TASK_INSTANCES_MAX
    ? { heartbeatTimeout: 30_000, scheduleToStartTimeout: 15_000 }
    : { heartbeatTimeout: 120_000, scheduleToStartTimeout: 120_000 };

interface RunningBatch {
  batch: Batch;
  scope: CancellationScope;
  ended: Promise<void>;
  isLost?: true;
  isRevoked?: true;
}

export class RunningBatches {
  readonly #running = new Map<number, RunningBatch>();
  #onLost = (): void => {};

  /** @param follow runs the batch's activity in the scope, and never rejects */
  start(batch: Batch, follow: (scope: CancellationScope) => Promise<void>, onEnd: () => void): void {
    const { id, container } = batch;
    const scope = new CancellationScope();
    // A sink adds nothing to the history. If its call gets lost, the next heartbeat brings the cancellation.
    scope.cancelRequested.catch(() => {
      if (this.#running.has(id)) tubo.cancelBatch(container.node, { taskRunId: workflowInfo().runId, container: container.id, batch: id });
    });
    const ended = follow(scope).finally(() => {
      this.#running.delete(id);
      onEnd();
    });
    this.#running.set(id, { batch, scope, ended });
  }

  containerOf(id: number): string | undefined {
    return this.#running.get(id)?.batch.container.id;
  }

  cancel(id: number): void {
    this.#running.get(id)?.scope.cancel();
  }

  lose(containers: readonly string[]): void {
    for (const running of this.#running.values()) if (containers.includes(running.batch.container.id)) running.isLost = true;
    this.#onLost();
  }

  /** The attempts that may still run on a lost node, each once. The caller revokes their tokens. */
  takeLostAttempts(): Attempt[] {
    const lost = [...this.#running.values()].filter(({ isLost, isRevoked }) => isLost && !isRevoked);
    for (const running of lost) running.isRevoked = true;
    return lost.flatMap(({ batch }) => batch.attempts);
  }

  /** Resolves when all batches have ended, except for those on lost nodes. */
  cancelAll(): Promise<void> {
    const pending = new Set(this.#running.values());
    for (const { scope } of pending) scope.cancel();
    return new Promise((resolve) => {
      const check = (): void => {
        if ([...pending].every(({ isLost }) => isLost)) resolve();
      };
      for (const running of pending) void running.ended.then(() => pending.delete(running) && check());
      this.#onLost = check;
      check();
    });
  }
}
