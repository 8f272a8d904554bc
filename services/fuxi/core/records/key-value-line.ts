/**
 * The line format in which a task's command reads and writes records: `key\tvalue\n`. The key ends at the first tab. A line without a tab is a key
 * with an empty value. So keys that are given to a command may not contain a tab or newline, and values may not contain a newline.
 *
 * A `one-to-one` pipe does not group by key, so its lines are *verbatim*: a tab is added only before a value, and a key may contain tabs.
 */
import { copyBytes, countNewlines } from '../../../datasets/core/bytes.ts';
import { allocate } from '../../../datasets/core/memory.ts';
import type { KeyGroups } from './key-groups.ts';

const TAB = 0x09;
const NEWLINE = 0x0a;

/** The end of the key in a line. The value starts one byte later, unless the line ends there. */
export function keyEndOf(buffer: Uint8Array, start: number, end: number): number {
  for (let i = start; i < end; i++) if (buffer[i] === TAB) return i;
  return end;
}

/** Whether a record can be written as a line and read back unchanged. */
export function fitsLine(
  key: Uint8Array,
  keyStart: number,
  keyEnd: number,
  value: Uint8Array,
  valueStart: number,
  valueEnd: number,
): boolean {
  for (let i = keyStart; i < keyEnd; i++) if (key[i] === TAB || key[i] === NEWLINE) return false;
  for (let i = valueStart; i < valueEnd; i++) if (value[i] === NEWLINE) return false;
  return true;
}

const BLOCK_BYTES = 256 * 1024;

/** Encodes records as lines, in newly allocated blocks that the receiver may keep. Calls `refuse`, which must throw, if a record can't be a line. */
export function* encodeLines(groups: KeyGroups, refuse: () => never, isVerbatim = false): Generator<Uint8Array> {
  let block = allocate(BLOCK_BYTES);
  let used = 0;
  while (groups.next()) {
    const { key, keyStart, keyEnd } = groups;
    while (groups.nextValue()) {
      const { value, valueStart, valueEnd } = groups;
      const fits = isVerbatim
        ? countNewlines(key, keyStart, keyEnd) + countNewlines(value, valueStart, valueEnd) === 0
        : fitsLine(key, keyStart, keyEnd, value, valueStart, valueEnd);
      if (!fits) refuse();
      const lineBytes = keyEnd - keyStart + valueEnd - valueStart + 2;
      if (lineBytes > block.length - used) {
        if (used > 0) yield block.subarray(0, used);
        block = allocate(Math.max(BLOCK_BYTES, lineBytes));
        used = 0;
      }
      used = copyBytes(key, keyStart, keyEnd, block, used);
      if (!isVerbatim || valueEnd > valueStart) block[used++] = TAB;
      used = copyBytes(value, valueStart, valueEnd, block, used);
      block[used++] = NEWLINE;
    }
  }
  if (used > 0) yield block.subarray(0, used);
}
