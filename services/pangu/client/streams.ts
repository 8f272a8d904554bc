import { Readable, Writable } from 'node:stream';
import { ignoreCodes } from '../../base/errors.ts';
import { pause } from '../../base/pause.ts';
import { TRANSFER_BYTES_MAX } from '../chunk-contract.ts';
import { PanguError, type PanguFile, type StreamOptions } from '../contract.ts';
import { ReadWindow } from '../core/read-window.ts';
import type { OpenedReader } from './open-reader.ts';

/** Polling interval for a followed file: while it grows, and when it has been idle for a while. */
const FOLLOW_MS_MIN = 100;
const FOLLOW_MS_MAX = 1_000;

/** Streams a Pangu file, with read-ahead. `start` and `end` are inclusive, as in node:fs. `follow` waits for more data, like `tail -f`. */
export function createReadStream(open: () => Promise<OpenedReader>, range: StreamOptions = {}): Readable {
  const start = range.start ?? 0;
  const end = Math.min(range.end ?? Number.POSITIVE_INFINITY, Number.MAX_SAFE_INTEGER - 1);
  const destroyed = new AbortController();
  const signal = range.signal ? AbortSignal.any([range.signal, destroyed.signal]) : destroyed.signal;
  async function* pieces(): AsyncGenerator<Buffer> {
    if (!Number.isSafeInteger(start) || start < 0 || !Number.isSafeInteger(end) || end < start - 1)
      throw new PanguError('EINVAL', `invalid range: ${start} to ${end}`);
    const file = await open();
    let stop = Math.min(end + 1, file.length);
    const ahead: ReadAhead[] = [];
    const window = new ReadWindow();
    let at = start;
    try {
      for (;;) {
        if (at >= stop && ahead.length === 0) {
          if (!range.follow || at > end || !(await waitForGrowth(file, at, signal))) return;
          stop = Math.min(end + 1, file.length);
        }
        while (at < stop && at - (ahead[0]?.at ?? at) < window.bytes) {
          // End each read at a multiple of the piece size, so that reads are aligned with blocks wherever the stream starts.
          const next = Math.min(stop, (Math.floor(at / window.pieceBytes) + 1) * window.pieceBytes);
          ahead.push(readAhead(file, at, next - at));
          at = next;
        }
        const first = ahead.shift();
        if (!first) continue;
        window.adapt(!first.arrived);
        yield await first.bytes;
      }
    } finally {
      await file.close();
    }
  }
  const stream = Readable.from(pieces(), { objectMode: false, highWaterMark: TRANSFER_BYTES_MAX });
  // A waiting generator cannot be stopped from outside. Without this signal, a stream with `follow` would poll forever.
  const destroy = stream._destroy;
  stream._destroy = (error, callback) => {
    destroyed.abort();
    destroy.call(stream, error, callback);
  };
  return stream;
}

interface ReadAhead {
  readonly at: number;
  bytes: Promise<Buffer>;
  arrived: boolean;
}

function readAhead(file: OpenedReader, at: number, length: number): ReadAhead {
  const ahead: ReadAhead = { at, bytes: file.read(at, length), arrived: false };
  ahead.bytes.then(
    () => {
      ahead.arrived = true;
    },
    () => {}, // handled when this piece is returned
  );
  return ahead;
}

/** Waits until a file is longer than `at`; returns false if the signal aborts first. */
async function waitForGrowth(file: OpenedReader, at: number, signal: AbortSignal): Promise<boolean> {
  for (let pauseMs = FOLLOW_MS_MIN; ; pauseMs = Math.min(pauseMs * 1.5, FOLLOW_MS_MAX)) {
    if (signal.aborted) return false;
    // While its servers are down, treat the file as unchanged.
    await file.refreshLength().catch(ignoreCodes('EIO'));
    if (file.length > at) return true;
    await pause(pauseMs, signal);
  }
}

/** Closes the file when the stream ends; aborts it if the stream is destroyed before. */
export function createWriteStream(open: () => Promise<PanguFile>): Writable {
  let file: PanguFile | undefined;
  let closed = false;
  const callBackWhenDone = (work: Promise<unknown>, callback: (error?: Error | null) => void): void => {
    work.then(() => callback(), callback);
  };
  return new Writable({
    highWaterMark: TRANSFER_BYTES_MAX,
    construct(callback) {
      callBackWhenDone(
        open().then((opened) => {
          file = opened;
        }),
        callback,
      );
    },
    write(bytes: Buffer, _encoding, callback) {
      callBackWhenDone(file!.write(bytes), callback);
    },
    final(callback) {
      callBackWhenDone(
        file!.close().then(() => {
          closed = true;
        }),
        callback,
      );
    },
    destroy(error, callback) {
      if (!file || closed) return callback(error);
      file.abort().then(
        () => callback(error),
        (failure) => callback(error ?? failure),
      );
    },
  });
}
