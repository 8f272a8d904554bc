import type { ChunkServerContext, Request } from '../context.ts';

/** Reads a replica and verifies its checksums. A replica of a random-access file must also have all writes up to the stamp `stampMin`. */
export async function verify(context: ChunkServerContext, request: Request<'verify'>) {
  if (await context.random.has(request.chunk)) {
    await context.random.assertComplete(request.chunk, request.stampMin);
    await context.random.verify(request.chunk);
  } else await context.store.useRechecked(request.chunk, (file) => file.verify(request.length));
  return {};
}
