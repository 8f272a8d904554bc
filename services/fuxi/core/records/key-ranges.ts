/**
 * Divides the keys of a range shuffle into ranges of about equal bytes, one per reading instance. Range n is [bound n - 1, bound n). A key with more
 * data than one range is not divided; the neighbouring ranges are then smaller, or empty.
 */
import { compareKeys, type SampledRun } from './sampled-file.ts';

export interface KeyRange {
  from?: Uint8Array;
  before?: Uint8Array;
}

/** `runs`: sampled keys of the sorted outputs of the upstream instances. @returns `ranges - 1` bounds, in order */
export function chooseBounds(runs: readonly SampledRun[], ranges: number): Uint8Array[] {
  const weightedKeys = bytesByKey(runs);
  const totalBytes = weightedKeys.reduce((sum, { bytes }) => sum + bytes, 0);
  const bounds: Uint8Array[] = [];
  let before = 0;
  for (const { key, bytes } of weightedKeys) {
    // A key is assigned to the range that contains the midpoint of its bytes.
    while (bounds.length < ranges - 1 && before + bytes / 2 >= ((bounds.length + 1) * totalBytes) / ranges) bounds.push(key);
    before += bytes;
  }
  const last = weightedKeys.at(-1)?.key ?? new Uint8Array(0);
  while (bounds.length < ranges - 1) bounds.push(last);
  return bounds;
}

/** The sampled keys in order, each with the bytes up to the next sample. */
function bytesByKey(runs: readonly SampledRun[]): { key: Uint8Array; bytes: number }[] {
  const weightedKeys = runs.flatMap(({ samples, length }) =>
    samples.map(({ key, offset }, i) => ({ key, bytes: (samples[i + 1]?.offset ?? length) - offset })),
  );
  weightedKeys.sort((a, b) => compareKeys(a.key, b.key));
  const keys: typeof weightedKeys = [];
  for (const part of weightedKeys) {
    const last = keys.at(-1);
    if (last && compareKeys(last.key, part.key) === 0) last.bytes += part.bytes;
    else keys.push(part);
  }
  return keys;
}

export function rangeOf(bounds: readonly Uint8Array[], range: number): KeyRange {
  const [from, before] = [bounds[range - 1], bounds[range]];
  return { ...(from ? { from } : {}), ...(before ? { before } : {}) };
}
