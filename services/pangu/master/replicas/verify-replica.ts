import { hasCode, messageOf } from '../../../base/errors.ts';
import type { MasterContext } from '../context.ts';

/** Enough to read 64 MiB from a busy disk. */
export const VERIFY_TIMEOUT_MS = 30_000;
const EXISTS_TIMEOUT_MS = 10_000;

/**
 * The state of a replica. `missing`: its file is not on a working disk; `out`: its disk has failed; `bad`: its bytes are damaged, incomplete or
 * stale; `unknown`: its server is down or does not answer.
 */
export interface Verdict {
  readonly kind: 'good' | 'bad' | 'missing' | 'out' | 'unknown';
  readonly reason: string;
}

const KINDS = { BadChecksum: 'bad', BadRange: 'bad', StaleVersion: 'bad', NoChunk: 'missing', DiskFailed: 'out' } as const;

/**
 * Verifies the first `length` bytes of a replica on its server. With 0, only checks that its file exists and belongs to this chunk. `stampMin`: for a
 * random-access file, the write sequence number that the replica must have reached.
 */
export async function verifyReplica(
  { chunkServers, chunkServerAt, log }: MasterContext,
  chunk: string,
  node: string,
  length: number,
  stampMin?: number,
): Promise<Verdict> {
  const server = chunkServers.get(node);
  if (!server) return { kind: 'unknown', reason: `the server of ${node} is down` };
  try {
    const timeoutMs = length === 0 ? EXISTS_TIMEOUT_MS : VERIFY_TIMEOUT_MS;
    await chunkServerAt(server.address).verify({ node, chunk, length, stampMin }, { timeoutMs });
    return { kind: 'good', reason: '' };
  } catch (error) {
    const reason = messageOf(error);
    const code = hasCode(error, ...Object.keys(KINDS)) ? (error.code as keyof typeof KINDS) : undefined;
    if (code === undefined) log.warn({ chunk, node, error: reason }, 'replica.unverified');
    return { kind: code === undefined ? 'unknown' : KINDS[code], reason };
  }
}

/** Whether the replica is known to be unusable. */
export function isUnusable({ kind }: Verdict): boolean {
  return kind !== 'good' && kind !== 'unknown';
}

/** Returns the nodes that confirm having a file of this sealed chunk. Check this before relying on them to remove another replica. */
export async function nodesConfirmingChunk(context: MasterContext, chunk: string, nodes: readonly string[]): Promise<string[]> {
  const verdicts = await Promise.all(nodes.map((node) => verifyReplica(context, chunk, node, 0)));
  return nodes.filter((_, i) => verdicts[i]!.kind === 'good');
}
