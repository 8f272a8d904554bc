/** Finds where the last lines of a file begin, for `feitian fs tail` and the `logs` commands. */
import type { PanguFile } from '../../../services/pangu/contract.ts';

const STEP_BYTES = 64 * 1024;
const PROBE_BYTES = 1024 * 1024;
const NEWLINE = 0x0a;

type Readable = Pick<PanguFile, 'read'>;

/** The current end of a file. A file that is being written may be longer than its recorded size. */
export async function findFileEnd(file: Readable, size: number): Promise<number> {
  for (let end = size; ; ) {
    const { length } = await file.read(end, PROBE_BYTES);
    end += length;
    if (length < PROBE_BYTES) return end;
  }
}

/** Offset of the last `lines` lines, found by reading backwards. Text after the last newline counts as a line. */
export async function startOfLastLines(file: Readable, end: number, lines: number): Promise<number> {
  if (lines === 0) return end;
  let left = lines;
  for (let to = end; to > 0; ) {
    const from = Math.max(0, to - STEP_BYTES);
    const block = await file.read(from, to - from);
    for (let i = block.length - 1; i >= 0; i--) {
      // A newline at the very end closes the last line and starts no new one.
      if (block[i] !== NEWLINE || from + i === end - 1) continue;
      if (--left === 0) return from + i + 1;
    }
    to = from;
  }
  return 0;
}
