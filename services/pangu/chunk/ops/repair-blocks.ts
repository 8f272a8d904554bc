import { hasCode, messageOf } from '../../../base/errors.ts';
import { recycleAttachment } from '../../../kuafu/client.ts';
import { ChunkError } from '../../chunk-contract.ts';
import { BLOCK_BYTES } from '../../contract.ts';
import type { ChunkFile } from '../chunk-file.ts';
import type { ChunkServerContext, Request } from '../context.ts';

const READ_TIMEOUT_MS = 10_000;

/**
 * The RPC `mend`: replaces each damaged block with a valid copy from another replica. Even if all replicas are damaged, each may have blocks that
 * others lack. The chunk's file is first reopened, and its header checked.
 */
export async function repairBlocks(context: ChunkServerContext, request: Request<'mend'>): Promise<{ mendedBlocks: number }> {
  return context.store.useRechecked(request.chunk, async (file) => {
    let mendedBlocks = 0;
    for (let at = 0; at < request.length; at += BLOCK_BYTES) {
      const length = Math.min(BLOCK_BYTES, request.length - at);
      try {
        recycleAttachment((await file.read(at, length)).blocks);
      } catch (error) {
        if (!hasCode(error, 'BadChecksum')) throw error;
        await fetchBlock(context, request, file, at, length);
        mendedBlocks++;
      }
    }
    return { mendedBlocks };
  });
}

async function fetchBlock(
  { chunkServerAt, log }: ChunkServerContext,
  { chunk, others }: Request<'mend'>,
  file: ChunkFile,
  offset: number,
  length: number,
) {
  for (const { node, address } of others) {
    try {
      const { attachment } = await chunkServerAt(address).read({ node, chunk, offset, length }, { timeoutMs: READ_TIMEOUT_MS });
      return await file.repairBlock(offset / BLOCK_BYTES, attachment);
    } catch (error) {
      log.info({ chunk, offset, from: node, error: messageOf(error) }, 'chunk.block-not-mended');
    }
  }
  throw new ChunkError('BadChecksum', `chunk ${chunk} is damaged at ${offset} on every replica`, { details: { offset } });
}
