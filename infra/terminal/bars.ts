/** Progress bars for transfers. They go to standard error, so that results can be piped, and are off when standard error is not a terminal. */
import cliProgress from 'cli-progress';
import { formatBytes, formatCount, formatMs } from './units.ts';

export interface BytesBar {
  add(bytes: number): void;
  stop(): void;
}

/** Redraws per second. More would only slow the terminal down. */
const FPS = 10;

const NO_BAR: BytesBar = { add: () => {}, stop: () => {} };

/** @param totalBytes `undefined` when the length is unknown, as with a pipe */
export function createBytesBar(label: string, totalBytes: number | undefined, stream: NodeJS.WriteStream = process.stderr): BytesBar {
  if (!stream.isTTY) return NO_BAR;
  const startedAtMs = performance.now();
  let done = 0;
  const bar = barOf(stream, (progress) => {
    const elapsedMs = performance.now() - startedAtMs;
    const rate = `${formatRate(done, elapsedMs)}, ${formatMs(elapsedMs)}`;
    if (totalBytes === undefined) return `${label} ${formatBytes(done)}, ${rate}`;
    return `${label} ${drawBar(progress)} ${formatBytes(done)} of ${formatBytes(totalBytes)}, ${rate}`;
  });
  bar.start(Math.max(1, totalBytes ?? 1), 0);
  return {
    add(bytes) {
      done += bytes;
      if (totalBytes !== undefined) bar.update(Math.min(done, totalBytes));
    },
    stop: () => bar.stop(),
  };
}

/** One progress bar for all files of a copy. */
export interface CopyBar extends BytesBar {
  /** Counts a file that needed no copy towards the progress, but not towards the transfer rate. */
  skip(bytes: number): void;
  finishFile(): void;
}

export function createCopyBar(
  label: string,
  total: { files: number; bytes: number },
  stream: NodeJS.WriteStream = process.stderr,
): CopyBar {
  if (!stream.isTTY) return { ...NO_BAR, skip: () => {}, finishFile: () => {} };
  const startedAtMs = performance.now();
  const done: Progress = { files: 0, bytes: 0, skippedFiles: 0, skippedBytes: 0 };
  const bar = barOf(stream, () => `${label} ${copyLine(done, total, performance.now() - startedAtMs)}`);
  bar.start(1, 0);
  return {
    add(bytes) {
      done.bytes += bytes;
    },
    skip(bytes) {
      done.skippedBytes += bytes;
      done.skippedFiles++;
    },
    finishFile() {
      done.files++;
    },
    stop: () => bar.stop(),
  };
}

interface Progress {
  files: number;
  bytes: number;
  skippedFiles: number;
  skippedBytes: number;
}

/** Creating, syncing and committing a small file takes about as long as transferring this many bytes. It weights the bar and the time estimate. */
const FILE_AS_BYTES = 256 * 1024;

/** Formats a copy's progress: `███░ 1.0 GiB of 4.0 GiB, 12 of 100 files, 80 MiB/s, 35.0 s left`. */
export function copyLine(done: Progress, total: { files: number; bytes: number }, elapsedMs: number): string {
  const bytes = done.bytes + done.skippedBytes;
  const parts = [`${formatBytes(bytes)} of ${formatBytes(total.bytes)}`];
  if (total.files > 1) parts.push(`${formatCount(done.files + done.skippedFiles)} of ${formatCount(total.files)} files`);
  parts.push(formatRate(done.bytes, elapsedMs));
  const work = done.bytes + done.files * FILE_AS_BYTES;
  const skipped = done.skippedBytes + done.skippedFiles * FILE_AS_BYTES;
  const whole = total.bytes + total.files * FILE_AS_BYTES;
  if (work > 0) parts.push(`${formatMs((Math.max(0, whole - work - skipped) / work) * elapsedMs)} left`);
  return `${drawBar((work + skipped) / Math.max(1, whole))} ${parts.join(', ')}`;
}

const formatRate = (bytes: number, elapsedMs: number): string => `${formatBytes(bytes / Math.max(0.001, elapsedMs / 1000))}/s`;

function barOf(stream: NodeJS.WriteStream, line: (progress: number) => string): cliProgress.SingleBar {
  const format: cliProgress.GenericFormatter = (_options, { progress }) => line(progress);
  return new cliProgress.SingleBar({ stream, fps: FPS, hideCursor: true, clearOnComplete: true, format });
}

const BAR_WIDTH = 30;

export function drawBar(fraction: number, width = BAR_WIDTH): string {
  const full = Math.round(Math.min(1, Math.max(0, fraction)) * width);
  return '█'.repeat(full) + '░'.repeat(width - full);
}
