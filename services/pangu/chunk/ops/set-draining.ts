import type { ChunkServerContext, Request } from '../context.ts';

/** Starts or cancels draining: a draining chunk server takes no new chunks, so that its node can be emptied. */
export async function setDraining(context: ChunkServerContext, request: Request<'setDraining'>) {
  const { draining, log } = context;
  if (draining.on !== request.draining) log.info({ draining: request.draining }, 'draining.set');
  await draining.set(request.draining);
  // Update the server's registration in Nuwa even if nothing changed: the last update may have been lost.
  await context.announce({ draining: request.draining });
  return {};
}
