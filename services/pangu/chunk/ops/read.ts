import { recycleAttachment, recycleWhenSent } from '../../../kuafu/client.ts';
import type { ChunkServerContext, Request } from '../context.ts';

/** Serves a read of a chunk. Whole blocks are sent unverified, with their checksums: the reader's check covers both disk and network. */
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
