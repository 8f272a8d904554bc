/** Chooses between one container and stages for a job's query, and sizes the containers. The figures are rough. */
import { inputBytesFor } from '../../fuxi/client.ts';
import { type QueryPlan, UNSPLIT_THREAD_MIB } from '../../fuxi/query-contract.ts';
import type { Capacity, ContainerSize } from '../../fuxi/sql-contract.ts';

/** What one thread processes in the time that a stage takes to start. */
const STAGE_BYTES = 16 << 20;
/** A hash table of all rows takes about this multiple of their compressed size, and DuckDB gets half of a container's memory. */
const MEMORY_FACTOR = 32;
const THREAD_MIB_MIN = 256;
/** Writing rows to a shuffle and reading them again costs more than most queries do. */
const SHUFFLE_FACTOR = 3;
/** Up to this multiple of the input that fits into a container, spilling costs less than a shuffle. */
const SPILL_FACTOR = 4;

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

interface QueryWork {
  plan: QueryPlan;
  bytes: number;
  partBytes: number;
  instances: number;
  isThreaded: boolean;
  canSpill?: boolean;
}

/** `unsplit` is one container too, but one that may borrow cores and must be able to spill. */
type Layout = { kind: 'one' | 'stages' } | { kind: 'unsplit'; threads: number };

/**
 * Stages gain the memory of all slots, but only the cores that these don't share. So shared cores count against stages only if the query is sure to
 * do with the memory of one container, which has this `size`.
 */
export function chooseLayout(work: QueryWork, size: ContainerSize, { slots, cores, sharedCores = 1, mayGetLess }: Capacity): Layout {
  const { plan, bytes, partBytes, instances, isThreaded, canSpill } = work;
  const ownThreads = isThreaded ? size.cpu : 1;
  const threads = isThreaded ? Math.max(size.cpu, Math.min(sharedCores, Math.floor(size.memoryMiB / UNSPLIT_THREAD_MIB))) : 1;
  const suitsOne = bytes <= Math.max(partBytes, inputBytesFor(size)) && isFasterInOne(plan, bytes, Math.min(instances, slots), ownThreads);
  if (suitsOne && threads === ownThreads) return { kind: 'one' };

  const width = Math.min(instances, slots, cores);
  const spills = canSpill && size.memoryMiB >= threads * UNSPLIT_THREAD_MIB;
  // Heavy spilling pays only if stages gain no core at all.
  const bytesMax = spills ? inputBytesFor(size) * (threads >= width ? SPILL_FACTOR : 1) : (size.memoryMiB * 2 ** 20) / MEMORY_FACTOR;
  if (!mayGetLess && bytes <= bytesMax && isFasterInOne(plan, bytes, width, threads)) return { kind: 'unsplit', threads };
  return { kind: suitsOne ? 'one' : 'stages' };
}
