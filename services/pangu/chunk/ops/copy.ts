import { setTimeout as delay } from 'node:timers/promises';
import { FeitianError, hasCode, messageOf } from '../../../base/errors.ts';
import { recycleAttachment } from '../../../kuafu/client.ts';
import type { CallContext } from '../../../kuafu/contract.ts';
import { ChunkError, TRANSFER_BYTES_MAX } from '../../chunk-contract.ts';
import { dataOffset } from '../../core/chunk-format.ts';
import { RateLimiter } from '../../core/pace.ts';
import type { ChunkFile } from '../chunk-file.ts';
import type { ChunkServerContext, Request } from '../context.ts';

type Piece = { bytes: Buffer; crcs: number[] };

const READ_TIMEOUT_MS = 10_000;

/** Running copies by server and chunk. A repeated request waits for the running copy. */
const running = new WeakMap<ChunkServerContext, Map<string, Promise<{ copiedBytes: number }>>>();

/**
 * Copies a sealed chunk from another chunk server to this one, at a master's request. All replicas of a chunk start with the same bytes, because they
 * have one writer. So the copy can continue after the bytes that an interrupted copy or an append left here.
 */
export function copy(context: ChunkServerContext, request: Request<'copy'>, call: CallContext): Promise<{ copiedBytes: number }> {
  const serverCopies = running.get(context) ?? new Map<string, Promise<{ copiedBytes: number }>>();
  running.set(context, serverCopies);
  let copying = serverCopies.get(request.chunk);
  if (!copying) {
    copying = pull(context, request, call).finally(() => serverCopies.delete(request.chunk));
    serverCopies.set(request.chunk, copying);
  }
  return copying;
}

/** Does the copy. A chunk must fit on one disk, so `chunkRoomBytes` is the most free space on any. The header stores its Pangu file (`origin`). */
async function pull(context: ChunkServerContext, request: Request<'copy'>, call: CallContext): Promise<{ copiedBytes: number }> {
  const { node, store, draining } = context;
  const { chunk, capacityBytes, length } = request;
  if (draining.on) throw new ChunkError('Draining', `${node} is being drained and takes no new chunks`);
  await store.disks.measure();
  const { chunkRoomBytes } = store.disks.space;
  const neededBytes = dataOffset(capacityBytes) + length;
  if (chunkRoomBytes < neededBytes)
    throw new ChunkError('NoSpace', `${node} has at most ${chunkRoomBytes} bytes free on a disk, but ${neededBytes} are needed`);
  return store.useForCopy(chunk, capacityBytes, async (file) => {
    const existingBytes = Math.min(file.length, length);
    if (file.sealed && file.length < length)
      throw new ChunkError('BadRange', `chunk ${chunk} is sealed at ${file.length} here, but ${length} bytes are expected`, {
        details: { length: file.length },
      });
    if (existingBytes > 0) await file.verify(existingBytes);
    file.origin = request.origin;
    if (file.length < length) await append(context, file, request, call);
    if (!file.sealed) await file.seal(length, true);
    return { copiedBytes: length - existingBytes };
  });
}

/** Appends the missing bytes from the source server, fetching each piece while the previous one is being written. */
async function append(context: ChunkServerContext, file: ChunkFile, request: Request<'copy'>, call: CallContext): Promise<void> {
  const { length, bytesPerSecond } = request;
  const pace = bytesPerSecond === undefined ? undefined : new RateLimiter(bytesPerSecond);
  let next = fetchPiece(context, request, file.length);
  for (let at = file.length; at < length; ) {
    const { bytes, crcs } = await next;
    const end = at + bytes.length;
    if (call.signal.aborted) throw new ChunkError('SourceFailed', 'the caller no longer waits for this copy');
    if (end < length) {
      next = fetchPiece(context, request, end);
      next.catch(() => {}); // handled where it is awaited, unless the previous write fails
    }
    if (pace) await delay(pace.take(bytes.length, performance.now()));
    try {
      await file.append(at, bytes, crcs, end < length ? 'none' : 'seal', true);
      recycleAttachment(bytes);
    } catch (error) {
      throw hasCode(error, 'BadChecksum') ? sourceFailed(request.from.node, error) : error;
    }
    at = end;
  }
}

async function fetchPiece({ chunkServerAt }: ChunkServerContext, { chunk, length, from }: Request<'copy'>, offset: number): Promise<Piece> {
  const wanted = Math.min(TRANSFER_BYTES_MAX, length - offset);
  try {
    const request = { node: from.node, chunk, offset, length: wanted };
    const { body, attachment } = await chunkServerAt(from.address).read(request, { timeoutMs: READ_TIMEOUT_MS });
    if (attachment.length !== wanted)
      throw new ChunkError('BadRange', `received ${attachment.length} bytes instead of ${wanted}`, {
        details: { length: attachment.length },
      });
    return { bytes: attachment, crcs: body.crcs };
  } catch (error) {
    throw sourceFailed(from.node, error);
  }
}

function sourceFailed(node: string, error: unknown): ChunkError {
  const cause = error instanceof FeitianError ? error.code : 'Internal';
  return new ChunkError('SourceFailed', `${node}: ${messageOf(error)}`, { cause: error, details: { node, cause } });
}
