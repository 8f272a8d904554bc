/** Sends a function's process the request of one attempt: as a whole, or in steps for `runUnits`. */

import { basename, join } from 'node:path';
import { systemClock } from '../../base/clock.ts';
import { FuxiError } from '../contract.ts';
import { retryDelayMs } from '../core/node/retry-after.ts';
import { joinExtents } from '../files/journal-file.ts';
import type { DescribedRow } from '../files/rejected-rows.ts';
import type { Call, Caller } from '../files/run-units.ts';
import type { Extent } from '../files-contract.ts';
import type { CallResult, Segment, Step, StepResult } from './function-messages.ts';
import type { CallOptions, FunctionProcess } from './function-process.ts';
import { keysOfCall } from './keyed-input.ts';

/** How long a process may take to end after a failure, whose report should not wait for threads that nobody will stop. */
const FAILED_WAIT_MS = 2_000;

interface Options extends CallOptions {
  process: FunctionProcess;
  directory: string;
  /** No other instance waits, so the process ends with this attempt. */
  isLast: boolean;
}

export class FunctionCaller implements Caller {
  /** The result, after `callOnce` or `finish`. */
  segments: Segment[] = [];
  warnings: string[] = [];
  readonly #options: Options;

  constructor(options: Options) {
    this.#options = options;
  }

  async callOnce(out: string | undefined): Promise<CallResult> {
    this.#options.request.out = out;
    return this.#end(await this.#ask(), this.#options.isLast);
  }

  async begin(): Promise<void> {
    this.#options.request.hasSteps = true;
    await this.#ask();
  }

  async load(): Promise<void> {
    await this.#ask({ step: 'load' });
  }

  async call(call: Call): ReturnType<Caller['call']> {
    const [first, ...others] = this.#callsOf(call);
    const { offset, length, droppedRows } = await this.#callPatiently(first!);
    const record = { path: join(this.#options.directory, 'calls'), offset, length };
    for (const other of others) record.length += (await this.#callPatiently(other)).length;
    const keys = this.#options.inputs.input?.keys;
    return { record, droppedRows, ...(keys && { keys: keysOfCall(keys, call) }) };
  }

  /** Repeats a call whose error passes on a service's `Retry-After`. That is no failure, unless the call may have left a part of its result. */
  async #callPatiently(call: Call): Promise<StepResult> {
    // Other calls drop their rows as they go, since these may exceed the memory.
    const hasRows = call.keepsFrom !== undefined;
    for (let waitedMs = 0; ; ) {
      try {
        return await this.#ask({ step: 'call', ...call });
      } catch (error) {
        const mayRepeat = error instanceof FuxiError && hasRows && call.isRecorded && !call.out && !this.hasCrashed();
        const delayMs = mayRepeat ? retryDelayMs(error.details.retryAfter, waitedMs, Date.now()) : undefined;
        if (delayMs === undefined) throw error;
        this.#options.log.write(
          Buffer.from(`feitian: the service asks to wait, so the call is repeated in ${Math.ceil(delayMs / 1_000)} s\n`),
        );
        await systemClock.sleep(delayMs);
        waitedMs += delayMs;
      }
    }
  }

  wasRejected(row: number): boolean {
    return this.#options.inputs.input?.keys?.rejectedBefore.has(row) ?? false;
  }

  /** With a key, the ranges of `runUnits` count keys, and those of the process rows. */
  #callsOf(call: Call): Call[] {
    const bounds = this.#options.inputs.input?.keys?.batches.boundsOf(call.from, call.to);
    const rangeOf = (to: number, i: number): Call => ({
      ...call,
      from: this.#rowOf(bounds![i]!),
      to: this.#rowOf(to),
      keepsFrom: this.#rowOf(call.keepsFrom ?? bounds![i]!),
    });
    return bounds?.slice(1).map(rangeOf) ?? [call];
  }

  #rowOf(position: number): number {
    return this.#options.inputs.input?.keys?.batches.firstRowOf(position) ?? position;
  }

  async replay(records: readonly Extent[]): Promise<void> {
    await this.#ask({ step: 'replay', records: joinExtents(records).map((record) => ({ ...record, path: basename(record.path) })) });
  }

  async describeRow(row: number, keepsFrom: number): Promise<DescribedRow> {
    const { text } = await this.#ask({ step: 'row', row: this.#rowOf(row), keepsFrom: this.#rowOf(keepsFrom) });
    return { name: this.#options.inputs.input?.keys?.names[row], row: text };
  }

  async hasUnfinishedWork(): Promise<boolean> {
    return (await this.#ask({ step: 'probe' })).unfinished.length > 0;
  }

  async finish(isSlice: boolean): Promise<void> {
    await this.#end(await this.#ask({ step: 'finish' }), this.#options.isLast && !isSlice);
  }

  hasCrashed(): boolean {
    return this.#options.process.hasEnded;
  }

  /** The buffers of a script are written after an exception too. The caller reports the first error. */
  async endAfterFailure(): Promise<void> {
    const { process, request, log } = this.#options;
    if (process.isIdle) await process.end({ ...request, waitMsMax: FAILED_WAIT_MS, unfinished: [] }, log).catch(() => {});
  }

  async #end(result: CallResult, isLast: boolean): Promise<CallResult> {
    const [{ process, request, log }, { unfinished }] = [this.#options, result];
    if (unfinished.length > 0 && !isLast)
      log.write(Buffer.from(`feitian: the next instance gets a new process, because this one has ${unfinished.join(', ')}\n`));
    if (unfinished.length > 0 || isLast) await process.end({ ...request, unfinished }, log);
    this.segments = result.segments;
    this.warnings = result.warnings ?? [];
    return result;
  }

  #ask(step?: Step): Promise<StepResult> {
    return this.#options.process.call(this.#options, step) as Promise<StepResult>;
  }
}
