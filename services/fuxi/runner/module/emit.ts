/**
 * The `emit` function with which a user's JavaScript module outputs records. It encodes text into a reused buffer.
 *
 * Each attempt gets its own `emit`, which is revoked when the module returns, so a late call can't write to another attempt's output. It only checks
 * its `lease` and calls the shared functions below: V8 inlines those into the program's loop, which makes a word count a third faster.
 */

import { NO_BYTES } from '../../../datasets/core/memory.ts';
import { FuxiError } from '../../contract.ts';
import type { Bytes, Emit, Value } from '../../sdk.d.ts';
import type { AttemptOutput } from '../output/output.ts';

const LATE_MESSAGE = 'emit was called after the module had returned';
const AWAIT_ADVICE = 'await all work that emits: use "for … of" or Promise.all in place of forEach(async …), and "for await" for streams';

let output: AttemptOutput;
let lease: { isValid: boolean } | undefined;
/** Number of attempts that have been given an `emit`. */
let attempts = 0;
/** The first call of a revoked `emit`. The runner is replaced after the failure that this causes. */
let lateCall: { attempt: number; error: Error } | undefined;

/** Returns the `emit` of a new attempt. */
export function emitTo(next: AttemptOutput): Emit {
  const ownLease = { isValid: true };
  const attempt = ++attempts;
  [output, lease] = [next, ownLease];
  const ownEmit: Emit = (key, value) => (ownLease.isValid ? emit(key, value) : recordLate(attempt, ownEmit));
  ownEmit.range = (buffer, start, end, value) => (ownLease.isValid ? range(buffer, start, end, value) : recordLate(attempt, ownEmit.range));
  return ownEmit;
}

/** Revokes the current `emit`. @returns a weak reference that stays alive as long as anything can still call it */
export function revokeEmit(): WeakRef<object> {
  const revoked = lease!;
  revoked.isValid = false;
  lease = undefined;
  return new WeakRef(revoked);
}

/** Records a call of a revoked `emit`. It does not throw, because the module could catch the error and go on. */
function recordLate(attempt: number, called: (...args: never[]) => void): void {
  if (lateCall) return;
  lateCall = { attempt, error: new Error(`${LATE_MESSAGE}; ${AWAIT_ADVICE}`) };
  Error.captureStackTrace(lateCall.error, called);
}

/** Throws if a revoked `emit` was called. If its attempt has already succeeded, no retry can restore the record, so InvalidJob fails the job. */
export function assertNoLateEmit(): void {
  if (!lateCall) return;
  if (lateCall.attempt === attempts) throw lateCall.error;
  throw new FuxiError('InvalidJob', `an earlier instance has lost records: ${lateCall.error.message}`, { cause: lateCall.error });
}

/** Converts a value to text, rejecting what would become `[object Promise]` or `[object Object]`. `source` prefixes the error. */
export function textOfValue(value: unknown, source: string): string {
  const text = String(value);
  if (typeof value !== 'object' || !/^\[object \w+\]$/.test(text)) return text;
  if (value instanceof Promise) throw new TypeError(`${source}: the value is a promise, and not its result`);
  throw new TypeError(`${source}: the value must be text, bytes or a number, and not an object; use JSON.stringify(value)`);
}

function range(buffer: Uint8Array, start: number, end: number, value?: Value): void {
  if (!(start >= 0 && start <= end && end <= buffer.length)) {
    if (!(buffer instanceof Uint8Array))
      throw new TypeError(`emit: the key must be text or bytes, and not ${typeof buffer}; use String(key)`);
    throw new RangeError(`emit.range: ${start} to ${end} is not a range of a buffer of ${buffer.length} bytes`);
  }
  if (typeof value === 'number' && Number.isSafeInteger(value)) output.number(buffer, start, end, value);
  else if (value === undefined) output.record(buffer, start, end, NO_BYTES, 0, 0);
  else if (value instanceof Uint8Array) output.record(buffer, start, end, value, 0, value.length);
  else output.record(buffer, start, end, valueText.bytes, 0, valueText.set(textOfValue(value, 'emit')));
}

/** Encodes text as UTF-8 into one buffer, which grows as needed. */
class TextBytes {
  bytes: Buffer = Buffer.allocUnsafeSlow(1024);

  set(text: string): number {
    // A UTF-16 code unit needs at most three bytes in UTF-8.
    if (text.length * 3 > this.bytes.length) this.bytes = Buffer.allocUnsafeSlow(text.length * 3 * 2);
    return this.bytes.write(text, 'utf8');
  }
}

const keyText = new TextBytes();
const valueText = new TextBytes();

function emit(key: Bytes, value?: Value): void {
  if (typeof key !== 'string') return range(key, 0, key.length, value);
  const end = keyText.set(key);
  range(keyText.bytes, 0, end, value);
}
