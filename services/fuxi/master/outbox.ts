import type { Clock } from '../../base/clock.ts';
import { messageOf } from '../../base/errors.ts';
import type { Logger } from '../../base/log.ts';
import type { Random } from '../../base/random.ts';
import { retryUntilSuccess } from '../../base/retry-until-success.ts';
import type { WorkflowPort } from '../contract.ts';
import { requesterKey, type TaskMasterRun } from '../core/pool/state.ts';

export interface OutboxOptions {
  workflows: WorkflowPort;
  clock: Clock;
  random: Random;
  log: Logger;
  /** Called when a TaskMaster's run has ended. Nothing more is sent to it. */
  onGone: (taskMaster: TaskMasterRun) => void;
}

interface PendingSignal {
  name: string;
  payload: unknown;
  settled: () => void;
}

/** Delays while Temporal is unreachable: short enough to continue soon after it returns, without overloading it. */
const RETRY_BACKOFF = { firstMs: 100, maxMs: 2_000 };

/** Sends FuxiMaster's signals to TaskMasters, in order for each. A signal is retried until Temporal accepts it or says that the run has ended. */
export class Outbox {
  readonly #options: OutboxOptions;
  readonly #queues = new Map<string, PendingSignal[]>();
  readonly #closing = new AbortController();

  constructor(options: OutboxOptions) {
    this.#options = options;
  }

  /** Resolves when the signal was accepted or can no longer be delivered. Never rejects. */
  send(to: TaskMasterRun, name: string, payload: unknown): Promise<void> {
    return new Promise((settled) => {
      const key = requesterKey(to);
      const pending = { name, payload, settled };
      const queue = this.#queues.get(key);
      if (queue) {
        queue.push(pending);
        return;
      }
      const fresh = [pending];
      this.#queues.set(key, fresh);
      void this.#deliver(to, key, fresh);
    });
  }

  /** Drops all unsent signals, because they would not match the state of the next FuxiMaster. */
  close(): void {
    this.#closing.abort();
  }

  async #deliver(to: TaskMasterRun, key: string, queue: PendingSignal[]): Promise<void> {
    for (let pending = queue[0]; pending; pending = queue[0]) {
      const outcome = await this.#signal(to, pending);
      if (outcome === 'sent') {
        queue.shift();
        pending.settled();
        continue;
      }
      for (const { settled } of queue.splice(0)) settled();
      if (outcome === 'gone') this.#options.onGone(to);
    }
    // Delete in the same tick in which the queue was found empty, so that a signal sent later starts a new queue.
    this.#queues.delete(key);
  }

  async #signal({ taskWorkflowId, taskRunId }: TaskMasterRun, { name, payload }: PendingSignal): Promise<'sent' | 'gone' | 'closed'> {
    const { workflows, clock, random, log } = this.#options;
    const outcome = await retryUntilSuccess(() => workflows.signal(taskWorkflowId, taskRunId, name, payload), {
      ...{ clock, random, signal: this.#closing.signal, backoff: RETRY_BACKOFF },
      onFailure: (error, tries) => log.warn({ to: taskWorkflowId, signal: name, tries, error: messageOf(error) }, 'signal.failed'),
    });
    return outcome ?? 'closed';
  }
}
