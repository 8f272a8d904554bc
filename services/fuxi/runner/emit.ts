/**
 * The `emit` function for module programs. It encodes text into a reused buffer and passes the record to the output.
 *
 * There is one `emit` per process, and each attempt connects it to its own output. V8 can inline `emit` into the program's loop only if it is always
 * the same function. With one function per attempt, a word count was a third slower from the second attempt on.
 */
import { NO_BYTES } from '../core/memory.ts';
import type { Bytes, Emit, Value } from '../sdk.d.ts';
import type { AttemptOutput } from './output.ts';

let output: AttemptOutput;

/** Connects `emit` to this output. */
export function emitTo(next: AttemptOutput): Emit {
  output = next;
  return emit;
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
  else output.record(buffer, start, end, valueText.bytes, 0, valueText.set(String(value)));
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

export const emit: Emit = Object.assign(
  (key: Bytes, value?: Value): void => {
    if (typeof key !== 'string') return range(key, 0, key.length, value);
    const end = keyText.set(key);
    range(keyText.bytes, 0, end, value);
  },
  { range },
);
