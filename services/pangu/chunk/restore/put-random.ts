import type { StoredChunk } from '../../client/chunk-object.ts';
import { blockChecksum, blocksIn, encodeChecksums, FIRST_VERSION, RANDOM_BLOCK_BYTES } from '../../core/random-format.ts';
import { crc } from '../../crc.ts';
import type { NodeStores } from './node-stores.ts';

type Content = () => AsyncIterable<Uint8Array>;

/** Restores a chunk of a random-access file from a backup, as FIRST_VERSION, on nodes that lack it. @returns whether anything was written */
export async function putRandom(nodes: readonly NodeStores[], stored: StoredChunk, content: Content): Promise<boolean> {
  const { chunk, length, capacityBytes } = stored;
  const version = FIRST_VERSION;
  const lacking = await nodesLackingChunk(nodes, stored, content);
  try {
    for (const { random } of lacking) {
      await random.delete(chunk);
      await random.make(chunk, capacityBytes, version);
    }
    let offset = 0;
    if (lacking.length > 0) {
      for await (const bytes of content()) {
        // Ranges that were never written read as zeros and use no disk space.
        const isHole = bytes.every((byte) => byte === 0);
        if (!isHole) await Promise.all(lacking.map(({ random }) => random.write(chunk, { version, offset, bytes, durable: false })));
        offset += bytes.length;
      }
    }
    for (const { random } of lacking) await random.setEnd(chunk, { version, end: length });
  } catch (error) {
    for (const { random } of lacking) await random.delete(chunk).catch(() => {}); // Best effort: the original error matters more.
    throw error;
  }
  return lacking.length > 0;
}

/** Returns the nodes that do not have an identical copy of this chunk. */
async function nodesLackingChunk(
  nodes: readonly NodeStores[],
  { chunk, length, capacityBytes }: StoredChunk,
  content: Content,
): Promise<NodeStores[]> {
  const lacking: NodeStores[] = [];
  let wanted: Buffer | undefined;
  for (const node of nodes) {
    const existing = (await node.random.has(chunk)) ? await node.random.sums(chunk).catch(() => undefined) : undefined;
    if (existing) wanted ??= encodeChecksums(await sumsOf(content(), capacityBytes));
    const isSame = existing?.version === FIRST_VERSION && existing.end === length && wanted!.equals(encodeChecksums(existing.sums));
    if (!isSame) lacking.push(node);
  }
  return lacking;
}

async function sumsOf(content: AsyncIterable<Uint8Array>, capacityBytes: number): Promise<Uint32Array> {
  const sums = new Uint32Array(blocksIn(capacityBytes));
  let block = 0;
  for await (const piece of content) {
    for (let at = 0; at < piece.length; at += RANDOM_BLOCK_BYTES) {
      const whole = new Uint8Array(RANDOM_BLOCK_BYTES);
      whole.set(piece.subarray(at, at + RANDOM_BLOCK_BYTES));
      sums[block++] = blockChecksum(whole, crc);
    }
  }
  return sums;
}
