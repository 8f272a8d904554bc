import { messageOf } from '../../../base/errors.ts';
import { inParallel } from '../../../base/in-parallel.ts';
import { INSPECT_MAX } from '../../chunk-contract.ts';
import type { ReplicaReport } from '../../core/fsck.ts';
import type { MasterContext } from '../context.ts';

/** Long enough for a busy disk to read the headers of `INSPECT_MAX` chunks. */
const INSPECT_TIMEOUT_MS = 60_000;
const SERVERS_AT_ONCE = 16;

export interface InspectedChunk {
  id: string;
  /** The length recorded in Postgres. With 0, the replicas' files may not exist yet. */
  length: number;
  nodes: readonly string[];
  /** Maximum length of the chunks of its file. */
  capacityBytes: number;
  /** Whether the chunk belongs to a random-access file. Then `length` says nothing about its size on disk, and `stamp` (write counter) is checked. */
  random: boolean;
  stamp: number;
  /** If given, a replica of a random-access file with another version has a problem. */
  version?: number;
}

type Problem = Pick<ReplicaReport, 'problem' | 'isShort'>;

export interface Inspection {
  /** One report for each replica on a registered server, by chunk id. */
  reports: Map<string, ReplicaReport[]>;
  /** Servers that did not answer, with the reason. */
  silent: Map<string, string>;
}

/**
 * Asks the chunk servers whether the replicas of these chunks exist and are long enough: one call per server and `INSPECT_MAX` chunks.
 * `silent`: servers that did not answer earlier; they are not asked again.
 */
export async function inspectReplicas(
  context: MasterContext,
  chunks: readonly InspectedChunk[],
  silent: readonly string[] = [],
): Promise<Inspection> {
  const found: Inspection = { reports: new Map(), silent: new Map() };
  const heldBy = new Map<string, InspectedChunk[]>();
  for (const chunk of chunks) {
    found.reports.set(chunk.id, []);
    // Servers that are not registered are not asked: what Postgres records about their replicas is enough.
    const nodes = chunk.length > 0 ? chunk.nodes.filter((node) => context.chunkServers.get(node)) : [];
    for (const node of nodes) {
      const held = heldBy.get(node);
      if (held) held.push(chunk);
      else heldBy.set(node, [chunk]);
    }
  }
  const inspectServer = async ([node, held]: [string, InspectedChunk[]]): Promise<void> => {
    const report = (reportOf: (chunk: string) => Omit<ReplicaReport, 'node'>): void => {
      for (const { id } of held) found.reports.get(id)!.push({ node, ...reportOf(id) });
    };
    if (silent.includes(node)) return report(() => ({ readable: false }));
    try {
      const problems = await askServer(context, node, held);
      report((chunk) => ({ ...problems.get(chunk), readable: !problems.has(chunk) }));
    } catch (error) {
      found.silent.set(node, messageOf(error));
      report(() => ({ readable: false }));
    }
  };
  await inParallel(heldBy, SERVERS_AT_ONCE, inspectServer);
  return found;
}

/** @returns the problem with the replica on this server, by chunk id */
async function askServer(
  { chunkServers, chunkServerAt }: MasterContext,
  node: string,
  held: readonly InspectedChunk[],
): Promise<Map<string, Problem>> {
  const found = new Map<string, Problem>();
  const server = chunkServerAt(chunkServers.get(node)!.address);
  for (let at = 0; at < held.length; at += INSPECT_MAX) {
    const some = held.slice(at, at + INSPECT_MAX);
    const chunks = some.filter(({ random }) => !random).map(({ id: chunk, length }) => ({ chunk, length }));
    const randomChunks = some
      .filter(({ random }) => random)
      .map(({ id: chunk, capacityBytes, version, stamp }) => ({ chunk, capacityBytes, version, stampMin: stamp }));
    const { problems } = await server.inspect({ node, chunks, randomChunks }, { timeoutMs: INSPECT_TIMEOUT_MS });
    for (const { chunk, code, reason } of problems)
      found.set(chunk, { problem: { kind: code === 'NoChunk' ? 'missing' : 'bad', detail: reason }, isShort: code === 'BadRange' });
  }
  return found;
}
