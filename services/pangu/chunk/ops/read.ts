import { recycleAttachment, recycleWhenSent } from '../../../kuafu/client.ts';
import type { ChunkServerContext, Request } from '../context.ts';

/** Whole blocks are sent as they are on disk: the reader verifies them, which also covers the transmission. */
export async function read(context: ChunkServerContext, request: Request<'read'>) {
  const { bytes, crcs, blocks } = await context.store.use(request.chunk, (file) => file.read(request.offset, request.length, true));
  context.store.traffic.readBytes += bytes.length;
  if (bytes.length > blocks.length / 2) {
    recycleWhenSent(bytes, blocks);
    return { body: { crcs }, attachment: bytes };
  }
  // A small part of a block would keep the whole block in memory until it is sent, so copy it.
  const copy = Buffer.from(bytes);
  recycleAttachment(blocks);
  return { body: { crcs }, attachment: copy };
}
