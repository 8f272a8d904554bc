import type { ChunkServerContext, Request } from '../context.ts';

/** Verifies a replica's checksums; `useRechecked` reopens its file first. A random-access replica must also have all writes up to `stampMin`. */
export async function verify(context: ChunkServerContext, request: Request<'verify'>) {
  if (await context.random.has(request.chunk)) {
    await context.random.assertComplete(request.chunk, request.stampMin);
    await context.random.verify(request.chunk);
  } else await context.store.useRechecked(request.chunk, (file) => file.verify(request.length));
  return {};
}
