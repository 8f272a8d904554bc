/**
 * Standard output and standard error of the runner are one named pipe. The runner itself writes to the log of its attempt, but programs that a module starts can
 * have them, and so can native code. The runner reads the other end, so that all is in the log in its order. While it is busy or waits for such a program, Tubo
 * reads in its place, because a full pipe would hold the program up. A file would need no reader, but `> /dev/stderr` in a script would empty it.
 */
import { readSync } from 'node:fs';

/** File descriptor of the end for reading. It never waits. */
export const PRINTED_FD = 5;
/** Is reused, because a new one for each look makes garbage collection a fifth of a short attempt. */
const piece = Buffer.allocUnsafeSlow(64 * 1024);

/** Returns what was printed since the last call. Each piece is valid until the next. */
export function* takePrinted(): Generator<Uint8Array> {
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
