import { type Readable, Transform } from 'node:stream';

export const STDIO_NAME = '-';

/** Pipes a stream to stdout. A consumer that closes the pipe early (`| head`) is not an error. @returns false when the pipe is closed */
export async function pipeToStdout(source: Readable): Promise<boolean> {
  for await (const piece of source) if (!(await writeOut(piece as Buffer))) return false;
  return true;
}

/** Writes to stdout with backpressure: resolves when the data is written, or with false if the pipe is closed. */
export function writeOut(piece: Uint8Array | string): Promise<boolean> {
  const { stdout } = process;
  // The callback of `write` gets the error. Without this listener, the same error would also crash the process.
  if (!stdout.listeners('error').includes(ignore)) stdout.on('error', ignore);
  return new Promise((resolve, reject) => {
    stdout.write(piece, (error?: NodeJS.ErrnoException | null) => {
      if (!error) resolve(true);
      else if (error.code === 'EPIPE') resolve(false);
      else reject(error);
    });
  });
}

const ignore = (): void => {};

/** A pass-through stream that reports the length of each chunk. */
export function byteCounter(onBytes: (length: number) => void): Transform {
  return new Transform({
    transform(chunk: Uint8Array, _encoding, done) {
      onBytes(chunk.length);
      done(null, chunk);
    },
  });
}
