import { ApplicationFailure, CancelledFailure, Context } from '@temporalio/activity';
import type { AttemptResult, BatchRequest, BatchResult } from '../../../services/fuxi/batch-contract.ts';
import { FuxiError } from '../../../services/fuxi/contract.ts';
import { decodeProgram, type EncodedProgram } from '../../../services/fuxi/core/document/encoding.ts';
import type { KeptBatch, KeptBatches } from './kept-batches.ts';

/** Keeps failures with their details well below Temporal's limit of 2 MB for one payload. */
const MESSAGES_BYTES_MAX = 256 * 1024;
const LINE_MAX = 500;

type EncodedBatch = Omit<BatchRequest, 'program'> & { program: EncodedProgram };

const decodeBatch = (request: EncodedBatch): BatchRequest => ({ ...request, program: decodeProgram(request.program) });

/** Runs attempts one after the other in a container of this node. Task queue `tubo:<node>`. */
export function createRunBatch(batches: KeptBatches) {
  return async function runBatch(request: EncodedBatch): Promise<BatchResult> {
    return await report(batches, batches.start(decodeBatch(request), Context.current()));
  };
}

/** Takes up a batch whose activity has timed out. It never starts one. */
export function createResumeBatch(batches: KeptBatches) {
  return async function resumeBatch(request: EncodedBatch, scheduledAtMs = 0): Promise<BatchResult> {
    const batch = batches.find(decodeBatch(request));
    // An overloaded Temporal can record the start of an activity, and never deliver it. No attempt has run then, so none has failed.
    if (!batch && batches.knowsAllSince(scheduledAtMs)) return { results: [] };
    if (!batch || batch.abort.signal.aborted) throw ApplicationFailure.nonRetryable('this Tubo does not run the batch', 'NodeLost');
    return await report(batches, batch);
  };
}

/** Makes the current activity report a batch's heartbeats and result. */
async function report(batches: KeptBatches, batch: KeptBatch): Promise<BatchResult> {
  const context = Context.current();
  batch.activity = context;
  let cancelled: CancelledFailure | undefined;
  const onCancel = (): void => {
    const { reason } = context.cancellationSignal;
    cancelled = reason instanceof CancelledFailure ? reason : new CancelledFailure('cancelled');
    if (batch.activity !== context) return;
    if (!isUnknownToTemporal(cancelled)) return batch.abort.abort(whyAborted(cancelled));
    batch.activity = undefined;
    void batches.awaitResume(batch);
  };
  if (context.cancellationSignal.aborted) onCancel();
  else context.cancellationSignal.addEventListener('abort', onCancel, { once: true });

  // An activity that no longer reports the batch ends at once, so that it does not hold up the worker's shutdown.
  const left = context.cancelled.catch((error) => (batch.activity === context ? batch.result : Promise.reject(error)));
  const { results, used } = await Promise.race([batch.result, left]);
  const result = { results: shorten(results), used };
  // Temporal accepts a cancellation failure only if it requested the cancellation.
  if (cancelled && !isShutdown(cancelled)) throw new CancelledFailure(cancelled.message, [result]);
  const failed = results.find((attempt) => !attempt.ok);
  if (!failed || failed.ok) return result;
  throw ApplicationFailure.create({
    nonRetryable: true,
    type: 'AttemptFailed',
    message: describe(batch.request, failed),
    details: [result],
  });
}

const isUnknownToTemporal = ({ message }: CancelledFailure): boolean => message === 'NOT_FOUND' || message === 'TIMED_OUT';

/** Example: `map 12, attempt 2 on node-3: ProgramFailed: exit code 3: no such table`. */
function describe(request: BatchRequest, { instance, attempt, code, message }: AttemptResult & { ok: false }): string {
  return `${request.task} ${instance}, attempt ${attempt} on ${request.container.node}: ${code}: ${firstLine(message)}`;
}

function isShutdown(cancelled: CancelledFailure): boolean {
  return cancelled.message === 'WORKER_SHUTDOWN';
}

function whyAborted(cancelled: CancelledFailure): FuxiError {
  if (isShutdown(cancelled)) return new FuxiError('NodeLost', 'its Tubo is stopping');
  return new FuxiError('Killed', 'it was cancelled');
}

/** Cuts failure messages, which include the end of stderr, to their first line once their total exceeds `MESSAGES_BYTES_MAX`. */
function shorten(results: AttemptResult[]): AttemptResult[] {
  let bytes = 0;
  return results.map((result) => {
    if (result.ok) return result;
    bytes += Buffer.byteLength(result.message);
    return bytes <= MESSAGES_BYTES_MAX ? result : { ...result, message: firstLine(result.message) };
  });
}

function firstLine(message: string): string {
  return message.split('\n', 1)[0]!.slice(0, LINE_MAX);
}
