import type { ChunkServerContext, Request } from '../context.ts';

/** Tells a reader the length of an open chunk. `leads`: this replica is a log's primary. `certain`: it has lost nothing in a restart. */
export async function chunkState(context: ChunkServerContext, request: Request<'chunkState'>) {
  // Only the primary of a log's chunk knows the acknowledged length. Other servers report their own length, so the caller must ask all replicas.
  const acknowledged = await context.logs.acknowledgedLength(request.chunk);
  return context.store.use(request.chunk, async (file) => {
    const { length, sealed } = file;
    if (acknowledged !== undefined) return { length, acknowledgedLength: acknowledged, sealed, leads: true };
    return { length, acknowledgedLength: length, sealed, certain: file.completeness === 'all' };
  });
}
