/**
 * The file in which an attempt stores its output for a range shuffle, where each reader gets one range of keys. The ranges are not known yet, so the
 * file is one run (records sorted by key) with evenly spaced key samples. These serve to choose the ranges, and as a sparse index.
 *
 *     file    = run samples footer
 *     samples = (offset of a record: u64, length: u8, first bytes of its key){n}
 *     footer  = see shuffle-footer.ts; the entries are the samples
 */
import { compareBytes, viewOf } from '../../../datasets/core/bytes.ts';
import { corruptShuffleFile, FOOTER_BYTES, readFooter, readU64, writeFooter, writeU64 } from './shuffle-footer.ts';
import { RunCursor } from './sorted-run.ts';

const VERSION = 2;
/** Sampled keys are truncated to this length, so keys that share a prefix this long always fall in the same range. */
export const SAMPLE_KEY_BYTES_MAX = 128;
/** At this limit every second sample is dropped. It is enough to balance ranges to within a few percent. */
const SAMPLES_MAX = 1_024;

export interface Sample {
  /** Byte offset of the record in the run. */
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
  /** Minimum bytes between samples. Initially every record is sampled, so that small outputs can be divided too. */
  #distance = 1;

  /** Samples the record at `offset`. @returns the offset at which the next sample is due */
  take(offset: number, key: Uint8Array, start: number, end: number): number {
    if (this.#samples.length === SAMPLES_MAX) {
      this.#samples = this.#samples.filter((_, i) => i % 2 === 0);
      this.#distance *= 2;
    }
    this.#samples.push({ offset, key: Uint8Array.from(key.subarray(start, Math.min(end, start + SAMPLE_KEY_BYTES_MAX))) });
    return offset + this.#distance;
  }

  /** Encodes the samples and the footer, which follow the run in the file. */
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

/** Reads the samples from the last bytes of a file. If `tail` is too short, returns the number of bytes that are needed. */
export function decodeSamples(tail: Uint8Array, fileBytes: number): SampledRun | number {
  const { indexOffset, entries } = readFooter(tail, VERSION);
  const start = tail.length - (fileBytes - indexOffset);
  if (start < 0) return fileBytes - indexOffset;
  const view = viewOf(tail);
  const samples: Sample[] = [];
  let at = start;
  for (let i = 0; i < entries; i++) {
    const end = at + 9 + (tail[at + 8] ?? 0);
    if (end > tail.length - FOOTER_BYTES) throw corruptShuffleFile('its samples are damaged');
    samples.push({ offset: readU64(view, at), key: tail.subarray(at + 9, end) });
    at = end;
  }
  return { length: indexOffset, samples };
}

/** The byte range between two samples in which to search for the first key >= `bound`. That key is in the range or right after it. */
export function byteRangeAround({ length, samples }: SampledRun, bound: Uint8Array): { offset: number; length: number } {
  // Samples may be truncated keys. `bound` is itself a sample, so it is no longer than they are, and truncation does not change the comparison.
  const after = samples.findIndex(({ key }) => compareKeys(key, bound) >= 0);
  const next = after < 0 ? samples.length : after;
  const offset = samples[next - 1]?.offset ?? 0;
  return { offset, length: next === 0 ? 0 : (samples[next]?.offset ?? length) - offset };
}

/** The offset of the first record in `part` whose key is >= `bound`, or the end of `part` if there is none. */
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
export function downsample({ length, samples }: SampledRun, max: number): SampledRun {
  const step = Math.ceil(samples.length / max);
  return { length, samples: samples.filter((_, i) => i % step === 0) };
}

export const compareKeys = (a: Uint8Array, b: Uint8Array): number => compareBytes(a, 0, a.length, b, 0, b.length);
