import type { ChunkServerContext, Request } from '../context.ts';

export async function chunkState(context: ChunkServerContext, request: Request<'chunkState'>) {
  // Without a primary, each server only knows its own length. The caller must ask all replicas to learn the acknowledged length.
  const acknowledged = await context.logs.acknowledgedLength(request.chunk);
  return context.store.use(request.chunk, async (file) => {
    const { length, sealed } = file;
    if (acknowledged !== undefined) return { length, acknowledgedLength: acknowledged, sealed, leads: true };
    return { length, acknowledgedLength: length, sealed, certain: file.completeness === 'all' };
  });
}
