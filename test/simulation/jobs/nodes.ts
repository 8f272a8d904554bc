/** Models of Tubo: they run batches, whose attempts write to the store. Programs fail, heartbeats stop, and a dead node loses its shuffles. */
import assert from 'node:assert/strict';
import { ApplicationFailure, CancelledFailure, TimeoutFailure } from '@temporalio/common';
import type { AttemptResult, BatchRequest } from '../../../services/fuxi/batch-contract.ts';
import { containerOrigin } from '../../../services/fuxi/core/pool/container-id.ts';
import type { Agenda } from './agenda.ts';
import type { Programs } from './programs.ts';
import type { ActivityCall } from './temporal.ts';

interface Batch {
  request: BatchRequest;
  /** The activity that waits for it. */
  call: ActivityCall;
  results: AttemptResult[];
  state: 'running' | 'ended' | 'vanished';
}

const HEARTBEAT_MS = 8_000;
const keyOf = ({ taskRunId, task, container, batch }: BatchRequest): string => `${taskRunId} ${task} ${container.id} ${batch}`;

export class Nodes {
  readonly incarnations = new Map(['node-1', 'node-2', 'node-3'].map((node) => [node, 1]));
  onBatchEnded = (): void => {};
  readonly #agenda: Agenda;
  readonly #programs: Programs;
  readonly #batches = new Map<string, Batch>();
  /** By container. */
  readonly #running = new Map<string, Batch>();

  constructor(agenda: Agenda, programs: Programs) {
    this.#agenda = agenda;
    this.#programs = programs;
  }

  isBusy = (container: string): boolean => this.#running.has(container);

  runBatch(call: ActivityCall): void {
    const request: BatchRequest = call.args[0];
    const batch: Batch = { request, call, results: [], state: 'running' };
    const { id, node } = request.container;
    this.#agenda.note(
      `${call.run.workflowId} starts ${request.task} #${request.attempts[0]!.instance}.${request.attempts[0]!.attempt} in ${id}`,
    );
    if (containerOrigin(id)!.incarnation !== String(this.incarnations.get(node))) return this.#timeOut(call, 'SCHEDULE_TO_START');
    assert(!this.isBusy(id), `two batches run in ${id}`);
    this.#batches.set(keyOf(request), batch);
    this.#running.set(id, batch);
    this.#follow(batch, call);
    // Temporal is away for a while, and the batch runs on.
    if (this.#agenda.chance(0.02)) this.#agenda.after(100, () => call.reject(new TimeoutFailure('it is late', undefined, 'HEARTBEAT')));
    this.#runNext(batch);
  }

  resumeBatch(call: ActivityCall): void {
    const batch = this.#batches.get(keyOf(call.args[0]));
    if (!batch || batch.state === 'vanished') return this.#timeOut(call, 'SCHEDULE_TO_START');
    this.#follow(batch, call);
    if (batch.state === 'ended') this.#answer(batch);
  }

  kill(node: string): void {
    this.incarnations.set(node, this.incarnations.get(node)! + 1);
    this.#programs.loseShuffles(node);
    for (const batch of this.#running.values()) {
      if (batch.request.container.node !== node) continue;
      this.#stop(batch, 'vanished');
      this.#timeOut(batch.call, 'HEARTBEAT');
    }
  }

  /** The workflow's sink `cancelBatch` stops a batch also if no activity follows it. */
  cancel(taskRunId: string, container: string, id: number): void {
    const batch = this.#running.get(container);
    if (batch?.request.taskRunId === taskRunId && batch.request.batch === id) this.#stop(batch, 'vanished');
  }

  #follow(batch: Batch, call: ActivityCall): void {
    batch.call = call;
    call.onCancel = () =>
      this.#agenda.after(this.#agenda.latency(), () => {
        if (batch.call !== call) return;
        if (batch.state === 'running') this.#stop(batch, 'vanished');
        call.reject(new CancelledFailure('cancelled'));
      });
  }

  #runNext(batch: Batch): void {
    const { request, results } = batch;
    const attempt = request.attempts[results.length];
    if (!attempt || results.some(({ ok }) => !ok)) {
      this.#stop(batch, 'ended');
      this.onBatchEnded();
      return this.#answer(batch);
    }
    const ms = this.#programs.begin(request, attempt);
    this.#agenda.after(ms, () => {
      if (batch.state !== 'running') return;
      results.push(this.#programs.finish(request, attempt, ms));
      this.#runNext(batch);
    });
  }

  #stop(batch: Batch, state: Batch['state']): void {
    batch.state = state;
    this.#running.delete(batch.request.container.id);
  }

  #answer({ call, results }: Batch): void {
    const failed = ApplicationFailure.nonRetryable('an attempt failed', 'AttemptFailed', { results });
    this.#agenda.after(this.#agenda.latency(), () => (results.every(({ ok }) => ok) ? call.resolve({ results }) : call.reject(failed)));
  }

  #timeOut(call: ActivityCall, type: 'HEARTBEAT' | 'SCHEDULE_TO_START'): void {
    this.#agenda.after(HEARTBEAT_MS, () => call.reject(new TimeoutFailure('the node is gone', undefined, type)));
  }
}
