/**
 * Limits concurrent queries. DuckDB shares libuv's thread pool with file I/O, so long queries could starve everything else, even small queries. Some
 * threads are therefore kept free, and further queries wait.
 */
import { Slots } from '../../base/slots.ts';

const THREADS_DEFAULT = 4;
const THREADS_RESERVED = 2;

export type TakeTurn = <Result>(signal: AbortSignal, work: () => Promise<Result>) => Promise<Result>;

export function createTurns(max: number): TakeTurn {
  const slots = new Slots(max);
  return async (signal, work) => {
    await slots.take(1, signal);
    try {
      return await work();
    } finally {
      slots.release(1);
    }
  };
}

const threads = Number(process.env.UV_THREADPOOL_SIZE) || THREADS_DEFAULT;
/** Runs a query once it is its turn to use a thread. Shared by all queries of this process, since the process has one thread pool. */
export const takeTurn = createTurns(Math.max(1, threads - THREADS_RESERVED));
