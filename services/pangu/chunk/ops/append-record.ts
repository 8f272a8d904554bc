import type { CallContext } from '../../../kuafu/contract.ts';
import { ChunkError } from '../../chunk-contract.ts';
import { crc } from '../../crc.ts';
import type { ChunkServerContext, Request } from '../context.ts';

/**
 * Appends a writer's records to a log chunk. This server becomes the chunk's primary, which batches appends and sends them to the secondaries
 * (`others`). The chunk's header on disk names its file (`origin`), and a quota may cap the chunk's length (`lengthMax`).
 */
export async function appendRecords(
  context: ChunkServerContext,
  request: Request<'appendRecords'>,
  call: CallContext,
): Promise<{ offset: number }> {
  const { chunk, capacityBytes, writer, sequence, others, lengthMax } = request;
  const bytes = call.attachment;
  if (bytes.length === 0 || crc(bytes) !== request.crc)
    throw new ChunkError('BadChecksum', `records for chunk ${chunk} were damaged in transit`, { details: { offset: 0 } });
  const mayCreate = !context.draining.on;
  if (request.origin) (await context.logs.use(chunk, capacityBytes, mayCreate)).file.origin = request.origin;
  const primary = await context.logs.lead(chunk, capacityBytes, mayCreate, others, lengthMax);
  const offset = await primary.append(writer, sequence, bytes);
  context.store.traffic.writtenBytes += bytes.length;
  return { offset };
}

/** On a secondary replica: writes one batch of records that the primary has sent. `calls` lists the writers' appends in the batch. */
export async function appendBatch(
  context: ChunkServerContext,
  request: Request<'appendBatch'>,
  call: CallContext,
): Promise<Record<string, never>> {
  const { chunk, capacityBytes, offset, calls, crcs } = request;
  const log = await context.logs.use(chunk, capacityBytes, !context.draining.on);
  log.file.origin = request.origin;
  await log.append(offset, call.attachment, calls, crcs);
  context.store.traffic.writtenBytes += call.attachment.length;
  return {};
}
