import { hasCode } from '../../../base/errors.ts';
import { ChunkError } from '../../chunk-contract.ts';
import type { ChunkServerContext, Request } from '../context.ts';

/**
 * Seals a chunk, so that it takes no more appends. For a log, also returns each writer's last append; with `forget`, that record is then dropped.
 * `certain` in the reply means that this replica still has every byte that it ever acknowledged.
 */
export async function seal(context: ChunkServerContext, request: Request<'seal'>) {
  const { node, store, logs, draining } = context;
  try {
    return await store.use(request.chunk, async (file) => {
      await file.seal(request.length, request.durable).catch((error) => {
        // On a full disk, sealing an empty chunk can fail. That is fine: its file takes no more bytes, and without a header it is no chunk when
        // reopened.
        if (file.length > 0 || !hasCode(error, 'NoSpace')) throw error;
      });
      const records = await logs.recordsOf(file);
      if (request.forget) await file.dropLog();
      void logs.release(request.chunk);
      return { length: file.length, certain: file.completeness === 'all', ...records };
    });
  } catch (error) {
    // Report draining instead of NoChunk: the chunk will never be created here.
    if (!draining.on || !hasCode(error, 'NoChunk')) throw error;
    throw new ChunkError('Draining', `${node} does not have chunk ${request.chunk}, is being drained and takes no new chunks`, {
      cause: error,
    });
  }
}
