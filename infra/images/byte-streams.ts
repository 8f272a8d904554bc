import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { lastLines } from '../../services/base/run-program.ts';
import { EcsError } from '../../services/ecs/contract.ts';
import type { Compression } from './image-format.ts';
import { findProgram, requirePrograms } from './programs.ts';

export type Bytes = AsyncIterable<Buffer>;

/** Returns the first `count` bytes, or all if there are fewer, without consuming them: `all` yields the whole stream. */
export async function peek(bytes: Bytes, count: number): Promise<{ head: Buffer; all: Bytes }> {
  const rest = bytes[Symbol.asyncIterator]();
  let buffered = Buffer.alloc(0);
  while (buffered.length < count) {
    const next = await rest.next();
    if (next.done) break;
    buffered = Buffer.concat([buffered, next.value]);
  }
  async function* all(): Bytes {
    yield buffered;
    yield* { [Symbol.asyncIterator]: () => rest };
  }
  return { head: buffered.subarray(0, count), all: all() };
}

/** Pipes a compressed disk image through its decompression program, which `signal` kills. Errors: BadImage, ProgramMissing, those of `bytes`. */
export async function* decompress(compression: Compression, bytes: Bytes, signal: AbortSignal): Bytes {
  requirePrograms('read this image', [compression]);
  // By default, zstd refuses the large windows with which disks are often compressed.
  const args = compression === 'zstd' ? ['-dc', '--long=31'] : ['-dc'];
  const child = spawn(findProgram(compression)!, args, { signal });
  const ended = Promise.all([once(child, 'close'), text(child.stderr)]);
  ended.catch(() => {}); // reported below
  let readError: unknown;
  async function* input(): Bytes {
    try {
      for await (const piece of bytes) yield piece;
    } catch (error) {
      readError = error;
    }
  }
  pipeline(input(), child.stdin).catch(() => {}); // if the program stops reading, its stderr has the reason
  yield* child.stdout;
  const [[exitCode], stderr] = await ended;
  if (readError) throw readError;
  if (exitCode !== 0) throw new EcsError('BadImage', `it is cut off or damaged (${lastLines(stderr, 1)}); copy it again`);
}
