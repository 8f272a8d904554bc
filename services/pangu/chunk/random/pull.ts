import { FeitianError, hasCode, messageOf } from '../../../base/errors.ts';
import { ChunkError } from '../../chunk-contract.ts';
import { differingRanges } from '../../core/random-access-ranges.ts';
import { blocksIn, decodeChecksums, FIRST_STAMP, RANDOM_BLOCK_BYTES } from '../../core/random-format.ts';
import { crc } from '../../crc.ts';
import { RANDOM_TRANSFER_BYTES_MAX } from '../../random-chunk-contract.ts';
import type { ChunkServerContext, Request } from '../context.ts';

const READ_TIMEOUT_MS = 10_000;
const BLOCKS_MAX = RANDOM_TRANSFER_BYTES_MAX / RANDOM_BLOCK_BYTES;

/** The version of a replica that is not valid yet. */
const INCOMPLETE_VERSION = 0;

/**
 * Brings a replica of a random-access file's chunk up to date from another replica: compares their checksums, then fetches the differing blocks and
 * writes them through the journal. So it can resume an interrupted pull, and quickly repairs a replica that only lacks a failed writer's last writes.
 */
export async function pull({ node, random: store, draining, chunkServerAt }: ChunkServerContext, request: Request<'randomPull'>) {
  const { chunk, capacityBytes, from, stampMin = 0, ownVersion } = request;
  const source = chunkServerAt(from.address);
  const sourceRequest = { node: from.node, chunk, version: request.version, stampMin };
  if (ownVersion !== undefined) await store.assertCurrent(chunk, { version: ownVersion });
  if (!(await canOpen(() => store.has(chunk)))) await store.delete(chunk);
  if (!(await store.has(chunk))) {
    if (draining.on) throw new ChunkError('Draining', `${node} is being drained and takes no new chunks`);
    await store.make(chunk, capacityBytes, INCOMPLETE_VERSION);
  }
  const localSums = await store.sums(chunk);
  const version = ownVersion ?? localSums.version;
  const sourceSums = await callSource(from.node, () => source.randomSums(sourceRequest, { timeoutMs: READ_TIMEOUT_MS }));
  const sourceTable = decodeChecksums(sourceSums.attachment, blocksIn(capacityBytes));
  let copiedBytes = 0;
  for (const { block, count } of differingRanges(localSums.sums, sourceTable, BLOCKS_MAX)) {
    const offset = block * RANDOM_BLOCK_BYTES;
    const length = count * RANDOM_BLOCK_BYTES;
    const { attachment: bytes, body } = await callSource(from.node, () =>
      source.randomRead({ ...sourceRequest, offset, length }, { timeoutMs: READ_TIMEOUT_MS }),
    );
    if (bytes.length !== length || crc(bytes) !== body.crc)
      throw new ChunkError('BadChecksum', `bytes of chunk ${chunk} from ${from.node} do not match their checksums`, {
        details: { offset },
      });
    await store.write(chunk, { version, offset, bytes, durable: false });
    copiedBytes += length;
  }
  // Set the stamp (write sequence number) last, so that an interrupted pull does not look complete.
  await store.setEnd(chunk, { version, end: sourceSums.body.end, stamp: Math.max(sourceSums.body.stamp ?? 0, stampMin, FIRST_STAMP) });
  const { stamp, end, digest } = await store.sums(chunk);
  return { stamp, end, digest, copiedBytes };
}

/** False for a file that is damaged and cannot be opened. */
function canOpen(open: () => Promise<unknown>): Promise<boolean> {
  return open().then(
    () => true,
    (error) => {
      if (hasCode(error, 'BadChecksum')) return false;
      throw error;
    },
  );
}

async function callSource<T>(node: string, call: () => Promise<T>): Promise<T> {
  try {
    return await call();
  } catch (error) {
    const cause = error instanceof FeitianError ? error.code : 'Internal';
    throw new ChunkError('SourceFailed', `${node}: ${messageOf(error)}`, { cause: error, details: { node, cause } });
  }
}
