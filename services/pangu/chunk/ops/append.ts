import { FeitianError, hasCode, messageOf } from '../../../base/errors.ts';
import { recycleAttachment } from '../../../kuafu/client.ts';
import type { CallContext } from '../../../kuafu/contract.ts';
import { ChunkError } from '../../chunk-contract.ts';
import type { ChunkFile } from '../chunk-file.ts';
import type { ChunkServerContext, Request } from '../context.ts';

/** Fraction of the remaining timeout that is passed down the chain, so that the direct neighbour of a hanging server times out first and reports it. */
const REMAINING_SHARE = 0.8;

/** Chain replication: writes the bytes locally while forwarding them to the servers in `next`. `finish`: whether to sync or seal afterwards. */
export async function append(context: ChunkServerContext, request: Request<'append'>, call: CallContext): Promise<{ length: number }> {
  const { chunk, capacityBytes, offset, crcs, finish, durable } = request;
  // Read the flag before any wait, so that a draining server cannot report a chunk as missing and then create it.
  const mayCreate = !context.draining.on;
  const forwarding = forward(context, request, call);
  const work = (file: ChunkFile): Promise<void> => {
    file.origin = request.origin;
    return file.append(offset, call.attachment, crcs, finish, durable, call);
  };
  const writing = mayCreate ? context.store.useOrCreate(chunk, capacityBytes, offset === 0, work) : useExisting(context, chunk, work);
  const [written, forwarded] = await Promise.allSettled([writing, forwarding]);
  if (written.status === 'rejected') throw written.reason;
  context.store.traffic.writtenBytes += call.attachment.length;
  if (forwarded.status === 'rejected') throw brokenChain(forwarded.reason, request.next[0]!.node);
  const length = offset + call.attachment.length;
  // The bytes are written and the next server has received them, so the buffer can be reused.
  recycleAttachment(call.attachment);
  return { length };
}

async function useExisting({ node, store }: ChunkServerContext, chunk: string, work: (file: ChunkFile) => Promise<void>): Promise<void> {
  return store.use(chunk, work).catch((error) => {
    if (!hasCode(error, 'NoChunk')) throw error;
    throw new ChunkError('Draining', `${node} is being drained and takes no new chunks`, { cause: error });
  });
}

/**
 * Forwards the append to the next server. Not cancelled if the caller gives up: late appends are refused once the chunk is sealed, and an abort
 * signal would cost more than the rest of a small append.
 */
async function forward(context: ChunkServerContext, request: Request<'append'>, call: CallContext): Promise<void> {
  const [next, ...rest] = request.next;
  if (!next) return;
  const timeoutMs = call.remainingMs() * REMAINING_SHARE;
  await context.chunkServerAt(next.address).append({ ...request, node: next.node, next: rest }, { attachment: call.attachment, timeoutMs });
}

function brokenChain(error: unknown, node: string): ChunkError {
  if (error instanceof ChunkError && error.code === 'ChainBroken') return error;
  const code = error instanceof FeitianError ? error.code : 'Internal';
  return new ChunkError('ChainBroken', `${node}: ${messageOf(error)}`, { cause: error, details: { node, cause: code } });
}
