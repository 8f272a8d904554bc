import { execFileSync } from 'node:child_process';
import { closeSync, openSync, readSync, rmSync, writeSync } from 'node:fs';

const LENGTH_BYTES = 4;

/** The two ends of a pipe, as file descriptors. */
export interface Pipe {
  read: number;
  write: number;
}

/** Creates a blocking pipe for synchronous calls to a user-defined function's subprocess. The pipes of `child_process` are non-blocking. */
export function openPipe(path: string): Pipe {
  execFileSync('mkfifo', ['-m', '600', path]);
  // Opening one end of a FIFO blocks until the other end is open, so open it read-write first.
  const both = openSync(path, 'r+');
  const ends = { read: openSync(path, 'r'), write: openSync(path, 'w') };
  closeSync(both);
  rmSync(path);
  return ends;
}

/** Writes a length-prefixed JSON message. Errors: EPIPE if the reader has closed its end. */
export function sendMessage(pipe: number, message: unknown): void {
  const text = Buffer.from(JSON.stringify(message));
  const bytes = Buffer.concat([Buffer.alloc(LENGTH_BYTES), text]);
  bytes.writeUInt32LE(text.length);
  for (let at = 0; at < bytes.length; ) at += writeSync(pipe, bytes, at);
}

/** Blocks until a message arrives. @returns undefined if the writer has closed its end */
export function receiveMessage(pipe: number): unknown {
  const length = receiveBytes(pipe, LENGTH_BYTES)?.readUInt32LE();
  const text = length === undefined ? undefined : receiveBytes(pipe, length);
  return text && JSON.parse(text.toString());
}

function receiveBytes(pipe: number, length: number): Buffer | undefined {
  const bytes = Buffer.allocUnsafe(length);
  for (let at = 0; at < length; ) {
    const count = readSync(pipe, bytes, at, length - at, null);
    if (count === 0) return undefined;
    at += count;
  }
  return bytes;
}
