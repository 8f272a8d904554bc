/** The chunk server's method `inspect`, for fsck and for servers that return. `store` has ordinary and log chunks, `random` random-access ones. */
import { inParallel } from '../../../base/in-parallel.ts';
import type { CallContext } from '../../../kuafu/contract.ts';
import { ChunkError } from '../../chunk-contract.ts';
import type { ChunkServerContext, Request } from '../context.ts';

/** Checks in parallel: the size of Node's thread pool for file operations. Other I/O queues behind at most this many checks. */
const AT_ONCE = 4;

interface Problem {
  chunk: string;
  code: string;
  reason: string;
}

/** Checks many replicas without reading their data, and returns those with a problem. */
export async function inspect(context: ChunkServerContext, request: Request<'inspect'>, call: Pick<CallContext, 'signal'>) {
  const { store, random } = context;
  const problems: Problem[] = [];
  const check = async (chunk: string, inspectOne: () => Promise<void>): Promise<void> => {
    try {
      // Try twice: a chunk can be moved to another disk, or be opened and written, during the first check.
      await inspectOne().catch(() => inspectOne());
    } catch (error) {
      if (!(error instanceof ChunkError)) throw error;
      problems.push({ chunk, code: error.code, reason: error.reason });
    }
  };
  const isWanted = (): boolean => !call.signal.aborted;
  await inParallel(request.chunks, AT_ONCE, ({ chunk, length }) => check(chunk, () => store.inspect(chunk, length)), isWanted);
  await inParallel(
    request.randomChunks ?? [],
    AT_ONCE,
    ({ chunk, capacityBytes, ...expected }) => check(chunk, () => random.inspect(chunk, capacityBytes, expected)),
    isWanted,
  );
  return { problems };
}
