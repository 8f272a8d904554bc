/**
 * Durations of a task's finished attempts, from which its TaskMaster estimates the next one. Both the time per input byte and the total time are
 * used, because a task may read much, little or nothing. Medians are used, because stragglers would distort averages.
 */
export interface Timings {
  finished: { bytes: number; ms: number }[];
}

/** The estimate before any attempt has finished: a start-up time, and a low reading speed (20 MB/s), taken from the slowest programs measured. */
const PRIOR_MS = 50;
const PRIOR_MS_PER_BYTE = 1 / 20_000;
/** Older samples are dropped: they say little about the present, and fewer samples are faster to sort. */
const SAMPLES_MAX = 101;

export function noTimings(): Timings {
  return { finished: [] };
}

export function recordTiming(timings: Timings, bytes: number, ms: number): void {
  timings.finished.push({ bytes, ms });
  if (timings.finished.length > SAMPLES_MAX) timings.finished.shift();
}

/** Expected duration in milliseconds of an attempt over `bytes`. */
export const expectedMs = (timings: Timings, bytes: number): number => durationEstimator(timings)(bytes);

/** Returns a function that gives the expected duration by input bytes, so that the medians are computed only once. */
export function durationEstimator({ finished }: Timings): (bytes: number) => number {
  if (finished.length === 0) return (bytes) => PRIOR_MS + bytes * PRIOR_MS_PER_BYTE;
  const medianMs = median(finished.map((sample) => sample.ms));
  const medianBytes = median(finished.map((sample) => sample.bytes));
  if (medianBytes === 0) return () => medianMs;
  const msPerByte = median(finished.map((sample) => sample.ms / Math.max(1, sample.bytes)));
  // At least a tenth of the median, because even a tiny split has start-up costs.
  return (bytes) => (bytes === 0 ? medianMs : Math.max(medianMs / 10, msPerByte * bytes));
}

export function median(values: number[]): number {
  const sorted = [...values].sort((a, b) => a - b);
  return sorted[sorted.length >> 1] ?? 0;
}
