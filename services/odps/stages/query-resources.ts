/** Chooses between one container and stages for a job's query, and sizes the containers. The figures are rough; a wrong choice only costs time. */
import type { QueryPlan } from '../../fuxi/query-contract.ts';
import type { ContainerSize } from '../../fuxi/sql-contract.ts';

/** What one thread processes in the time that a stage takes to start. */
const STAGE_BYTES = 16 << 20;
/** A hash table of all rows takes about this multiple of their compressed size, and DuckDB gets half of a container's memory. */
const MEMORY_FACTOR = 32;
const THREAD_MIB_MIN = 256;
/** Writing rows to a shuffle and reading them again costs more than most queries do. */
const SHUFFLE_FACTOR = 3;

/** The container for `bytes` of input, within what is `offered`. Memory is a power of two, so that tasks can reuse each other's processes. */
export function containerFor(bytes: number, offered: ContainerSize): ContainerSize {
  const wantedMiB = 2 ** Math.ceil(Math.log2((MEMORY_FACTOR * bytes) / 2 ** 20));
  const memoryMiB = Math.min(wantedMiB, 2 ** Math.floor(Math.log2(Math.max(1, offered.memoryMiB))));
  return { cpu: Math.max(1, Math.floor(Math.min(offered.cpu, memoryMiB / THREAD_MIB_MIN))), memoryMiB };
}

/** @param width how many instances of a stage would run at once */
export function isFasterInOne({ stages }: QueryPlan, bytes: number, width: number, threads: number): boolean {
  // The first step of an aggregation usually leaves few rows to shuffle.
  const factor = Math.max(...stages.map(({ sends, unaggregated }) => (sends ? SHUFFLE_FACTOR / (unaggregated ? 2 : 1) : 1)));
  return bytes / threads < (factor * bytes) / width + (stages.length - 1) * STAGE_BYTES;
}
