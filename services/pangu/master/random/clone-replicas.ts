import { messageOf } from '../../../base/errors.ts';
import { inBatches } from '../../../base/in-batches.ts';
import { quantity } from '../../../base/units.ts';
import { PanguError } from '../../contract.ts';
import { RANDOM_CLONES_MAX } from '../../random-chunk-contract.ts';
import type { MasterContext } from '../context.ts';

/** A writer cannot write while it clones its file, so a server that hangs is skipped after a short timeout. */
const PROBE_TIMEOUT_MS = 2_000;
/** Enough for a checkpoint of the whole journal, and some syncs for each chunk. */
const CLONE_TIMEOUT_MS = 30_000;

/** A new chunk of the clone, which shares the data of source chunk `from` (copy-on-write). `version` and `stamp` identify current replicas. */
export interface ClonedChunk {
  chunk: string;
  from: string;
  version: number;
  stamp: number;
  nodes: string[];
}

interface CloneRequest {
  /** Path of the source file, for error messages. */
  path: string;
  chunks: readonly ClonedChunk[];
  minReplicas: number;
  /** Keep-alive callback, called after each request to a server. */
  onProgress(): Promise<void>;
}

/**
 * Has each chunk server clone its replicas of a random-access file. Returns the replicas that were not created; repair creates them later. Errors:
 * EIO (a chunk has fewer than `minReplicas`).
 */
export async function cloneReplicas(context: MasterContext, clone: CloneRequest): Promise<{ chunk: string; node: string }[]> {
  const { path, chunks, minReplicas } = clone;
  const nodes = [...new Set(chunks.flatMap(({ nodes }) => nodes))];
  const refusals = await Promise.all(nodes.map((node) => probe(context, node)));
  const outcomes = await Promise.all(nodes.map((node, i) => cloneOn(context, node, clone, refusals[i])));
  const failures = new Map(nodes.map((node, i) => [node, outcomes[i]!]));
  return chunks.flatMap(({ chunk, from, nodes }) => {
    const lacking = nodes.filter((node) => failures.get(node)!.has(chunk));
    const made = nodes.length - lacking.length;
    if (made >= minReplicas) return lacking.map((node) => ({ chunk, node }));
    const reasons = lacking.map((node) => `; ${node}: ${failures.get(node)!.get(chunk)}`).join('');
    const message = `${path}: chunk ${from} was cloned on ${quantity(made, 'server')}, but needs at least ${minReplicas}${reasons}`;
    throw new PanguError('EIO', message, { details: { chunk: from } });
  });
}

/** Sends an empty request with a short timeout, so that a hanging server delays no clone. @returns why the server cannot clone now, if it cannot */
async function probe(context: MasterContext, node: string): Promise<string | undefined> {
  try {
    await serverOf(context, node).randomClone({ node, chunks: [] }, { timeoutMs: PROBE_TIMEOUT_MS });
    return undefined;
  } catch (error) {
    return messageOf(error);
  }
}

/** Clones the replicas on one server. After one failed request it is not asked again. @returns the reason for each chunk that was not cloned */
async function cloneOn(
  context: MasterContext,
  node: string,
  clone: CloneRequest,
  refusal: string | undefined,
): Promise<Map<string, string>> {
  const failures = new Map<string, string>();
  const held = clone.chunks
    .filter(({ nodes }) => nodes.includes(node))
    .map(({ chunk, from, version, stamp }) => ({ chunk, from, version, stampMin: stamp }));
  let serverFailure = refusal;
  for await (const chunks of inBatches(held, RANDOM_CLONES_MAX)) {
    if (serverFailure === undefined) {
      try {
        const { failed } = await serverOf(context, node).randomClone({ node, chunks }, { timeoutMs: CLONE_TIMEOUT_MS });
        for (const { chunk, reason } of failed) failures.set(chunk, reason);
      } catch (error) {
        serverFailure = messageOf(error);
      }
      await clone.onProgress();
    }
    if (serverFailure !== undefined) for (const { chunk } of chunks) failures.set(chunk, serverFailure);
  }
  if (serverFailure !== undefined) context.log.warn({ node, error: serverFailure }, 'random.clone.failed');
  return failures;
}

function serverOf({ chunkServers, chunkServerAt }: MasterContext, node: string): ReturnType<MasterContext['chunkServerAt']> {
  const server = chunkServers.get(node);
  if (!server) throw new Error('its server is down');
  return chunkServerAt(server.address);
}
