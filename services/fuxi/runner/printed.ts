/**
 * The stdout and stderr of a runner (the process of a container) are one named pipe. The runner itself writes directly to the attempt's log, but
 * child processes and native code of a user's module can write to the pipe. The runner drains it, so that the log keeps the order of all output.
 * While the runner is busy, Tubo drains it instead, because a full pipe would block the child. A file would need no reader, but `> /dev/stderr` in a
 * script would truncate it.
 */
import { readSync } from 'node:fs';

/** File descriptor of the pipe's read end, which is non-blocking. */
export const PRINTED_FD = 5;
/** Reused, because with a new buffer per poll, garbage collection would take a fifth of a short attempt's time. */
const piece = Buffer.allocUnsafeSlow(64 * 1024);

/** Yields what was printed since the last call. Each piece is valid only until the next one is read. */
export function* readPrintedOutput(): Generator<Uint8Array> {
  for (;;) {
    let length: number;
    try {
      length = readSync(PRINTED_FD, piece, 0, piece.length, null);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'EAGAIN') return;
      throw error;
    }
    if (length === 0) return;
    yield piece.subarray(0, length);
  }
}
