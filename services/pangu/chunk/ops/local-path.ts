import type { ChunkServerContext, Request } from '../context.ts';

/** Returns the path of a sealed chunk's file (`place`), so that a permitted reader on the same host can open it directly. */
export async function localPath(context: ChunkServerContext, request: Request<'localPath'>) {
  return { place: await context.store.locateSealed(request.chunk) };
}
