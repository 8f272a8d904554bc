import { hasCode } from '../../../base/errors.ts';
import { ChunkError } from '../../chunk-contract.ts';
import type { ChunkServerContext, Request } from '../context.ts';

/** Seals a chunk, so that it takes no more appends. For a log it also returns each writer's last call; `forget` then drops that index. */
export async function seal(context: ChunkServerContext, request: Request<'seal'>) {
  const { node, store, logs, draining } = context;
  try {
    return await store.use(request.chunk, async (file) => {
      await file.seal(request.length, request.durable).catch((error) => {
        // A full disk has no space to record that the chunk is empty. That is fine: the file takes no more bytes, and without a header it does not
        // count as a chunk when it is opened again.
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
