/** Lists of instances as ranges `[from, to)`, which keep payloads small. */

/** @param numbers in ascending order */
export function rangesOf(numbers: readonly number[]): [number, number][] {
  const ranges: [number, number][] = [];
  for (const number of numbers)
    if (ranges.at(-1)?.[1] === number) ranges.at(-1)![1]++;
    else ranges.push([number, number + 1]);
  return ranges;
}

export const numbersIn = (ranges: readonly [number, number][]): number[] =>
  ranges.flatMap(([from, to]) => Array.from({ length: to - from }, (_, i) => from + i));
