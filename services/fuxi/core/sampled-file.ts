/**
 * The file in which an attempt stores its output for a range shuffle. When it is written, nobody knows yet which keys each reader will get. So it is one sorted
 * run, with samples of its keys at even distances. They serve twice: to choose the ranges of keys, and to find a range in the run.
 *
 *     file    = run samples footer
 *     samples = (offset of a record: u64, length: u8, first bytes of its key){n}
 *     footer  = see shuffle-footer.ts; the entries are the samples
 */
import { compareBytes, viewOf } from '../../datasets/core/bytes.ts';
import { RunCursor } from './run.ts';
import { corrupt, FOOTER_BYTES, readFooter, readU64, writeFooter, writeU64 } from './shuffle-footer.ts';

const VERSION = 2;
/** Keys that begin with the same bytes, as many as this, are never separated. */
export const SAMPLE_KEY_BYTES_MAX = 128;
/** When there are more, every second one is dropped. Enough for ranges whose lengths differ by a few percent. */
const SAMPLES_MAX = 1_024;

export interface Sample {
  /** Where the record begins in the run. */
  offset: number;
  key: Uint8Array;
}

export interface SampledRun {
  length: number;
  samples: Sample[];
}

/** Takes samples while a run is written. */
export class Sampler {
  #samples: Sample[] = [];
  /** Every record at first, so that a few of them can be divided too. */
  #distance = 1;

  /** @returns the position from which on the next sample is wanted */
  take(offset: number, key: Uint8Array, start: number, end: number): number {
    if (this.#samples.length === SAMPLES_MAX) {
      this.#samples = this.#samples.filter((_, i) => i % 2 === 0);
      this.#distance *= 2;
    }
    this.#samples.push({ offset, key: Uint8Array.from(key.subarray(start, Math.min(end, start + SAMPLE_KEY_BYTES_MAX))) });
    return offset + this.#distance;
  }

  /** What follows the run in the file. */
  tail(runBytes: number): Uint8Array {
    const tail = new Uint8Array(this.#samples.reduce((sum, { key }) => sum + 9 + key.length, FOOTER_BYTES));
    const view = viewOf(tail);
    let at = 0;
    for (const { offset, key } of this.#samples) {
      writeU64(view, at, offset);
      tail[at + 8] = key.length;
      tail.set(key, at + 9);
      at += 9 + key.length;
    }
    writeFooter(view, at, { indexOffset: runBytes, entries: this.#samples.length }, VERSION);
    return tail;
  }
}

/**
 * Reads the samples from the last bytes of a file.
 * @returns the number of bytes that are needed, if `tail` has fewer
 */
export function decodeSamples(tail: Uint8Array, fileBytes: number): SampledRun | number {
  const { indexOffset, entries } = readFooter(tail, VERSION);
  const start = tail.length - (fileBytes - indexOffset);
  if (start < 0) return fileBytes - indexOffset;
  const view = viewOf(tail);
  const samples: Sample[] = [];
  let at = start;
  for (let i = 0; i < entries; i++) {
    const end = at + 9 + (tail[at + 8] ?? 0);
    if (end > tail.length - FOOTER_BYTES) throw corrupt('its samples are damaged');
    samples.push({ offset: readU64(view, at), key: tail.subarray(at + 9, end) });
    at = end;
  }
  return { length: indexOffset, samples };
}

/** The part of the run that contains the first record whose key is not before `bound`. If there is none in it, that is the record after the part. */
export function partAround({ length, samples }: SampledRun, bound: Uint8Array): { offset: number; length: number } {
  // A sample may be only the beginning of its key. A bound is a sample too, so it is no longer than that, and both compare with it alike.
  const after = samples.findIndex(({ key }) => compareKeys(key, bound) >= 0);
  const next = after < 0 ? samples.length : after;
  const offset = samples[next - 1]?.offset ?? 0;
  return { offset, length: next === 0 ? 0 : (samples[next]?.offset ?? length) - offset };
}

/** The position of the first record in a part of a run whose key is not before `bound`; the end of the part if there is none. */
export function positionOf(part: Uint8Array, bound: Uint8Array): number {
  const cursor = new RunCursor(part);
  let position = 0;
  while (cursor.next()) {
    if (compareBytes(cursor.key, cursor.keyStart, cursor.keyEnd, bound, 0, bound.length) >= 0) return position;
    position = cursor.valueEnd;
  }
  return position;
}

/** Returns the run with only every n-th sample, so that at most `max` are left. */
export function thinned({ length, samples }: SampledRun, max: number): SampledRun {
  const step = Math.ceil(samples.length / max);
  return { length, samples: samples.filter((_, i) => i % step === 0) };
}

export const compareKeys = (a: Uint8Array, b: Uint8Array): number => compareBytes(a, 0, a.length, b, 0, b.length);
