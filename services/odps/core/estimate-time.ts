/** Roughly estimates a query's run time from the bytes that it reads. It ignores joins that multiply rows, and slow functions. */
import { quantity } from '../../base/units.ts';

/** Conservative throughput of one CPU. */
const BYTES_PER_SECOND = { parquet: 60e6, csv: 50e6, json: 50e6, lines: 50e6 };
/** Startup time of a stage. */
const STAGE_SECONDS = 1;

/** Returns the estimate as a sentence. `job` is set if the query runs as a job; its `partitions` is the number of instances per stage. */
export function estimateTime(
  read: readonly { format: keyof typeof BYTES_PER_SECOND; bytes: number }[],
  job?: { partitions: number; stages: readonly unknown[] },
): string {
  const { partitions = 1, stages = [] } = job ?? {};
  const work = read.reduce((sum, { format, bytes }) => sum + bytes / BYTES_PER_SECOND[format], 0);
  const seconds = work / partitions + stages.length * STAGE_SECONDS;
  return `estimate from the bytes: ${formatRoughly(seconds)}${partitions > 1 ? `, if ${quantity(partitions, 'processor')} are free` : ''}`;
}

function formatRoughly(seconds: number): string {
  if (seconds < 1) return 'less than a second';
  const [count, unit] = seconds < 60 ? [seconds, 'second'] : seconds < 3_600 ? [seconds / 60, 'minute'] : [seconds / 3_600, 'hour'];
  return `about ${quantity(Number(count.toPrecision(1)), unit)}`;
}
