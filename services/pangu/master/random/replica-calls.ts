/** A master's calls to the servers with replicas of a random-access file's chunk. None throws. `row` is the chunk's row in the database. */
import { hasCode, messageOf } from '../../../base/errors.ts';
import type { ReplicaState } from '../../core/random-replicas.ts';
import type { MasterContext } from '../context.ts';
import type { RandomChunkRow } from './random-rows.ts';

const ASK_TIMEOUT_MS = 3_000;
const PULL_TIMEOUT_MS = 120_000;
const BROKEN_CODES = ['NoChunk', 'BadChecksum', 'DiskFailed'];

export interface ProbeResults {
  states: ReplicaState[];
  /** Nodes whose server says that the replica is missing or cannot be opened. */
  broken: string[];
  /** Nodes whose server is unresponsive, or whose replica has a newer version than the row. The version rises whenever the replicas change. */
  silent: string[];
}

/** Asks for the state of each replica, and changes nothing. */
export async function probeReplicas(
  context: MasterContext,
  row: Pick<RandomChunkRow, 'chunk' | 'version' | 'nodes'>,
): Promise<ProbeResults> {
  const answers = await Promise.all(row.nodes.map((node) => probe(context, node, row.chunk, row.version)));
  return {
    states: answers.filter((answer) => typeof answer !== 'string'),
    broken: row.nodes.filter((_, i) => answers[i] === 'broken'),
    silent: row.nodes.filter((_, i) => answers[i] === 'silent'),
  };
}

async function probe(context: MasterContext, node: string, chunk: string, latest: number): Promise<ReplicaState | 'broken' | 'silent'> {
  const server = context.chunkServers.get(node);
  if (!server) return 'silent';
  // A server refuses a request for any version but its replica's, and names that version, so ask again with it. Versions only rise, so the loop ends.
  for (let version = latest; version <= latest; ) {
    try {
      const { body } = await context.chunkServerAt(server.address).randomSums({ node, chunk, version }, { timeoutMs: ASK_TIMEOUT_MS });
      return { node, version, ...body };
    } catch (error) {
      if (!hasCode(error, 'StaleVersion')) return hasCode(error, ...BROKEN_CODES) ? 'broken' : 'silent';
      version = Number(error.details.version);
    }
  }
  return 'silent';
}

/** Sets the row's version on replicas that are known to be complete. They then refuse older versions. @returns the replicas that answered */
export async function setReplicaVersions(
  { chunkServers, chunkServerAt, log }: MasterContext,
  { chunk, version, stamp }: RandomChunkRow,
  replicas: readonly { node: string }[],
): Promise<ReplicaState[]> {
  const calls = replicas.map(async ({ node }): Promise<ReplicaState[]> => {
    const server = chunkServers.get(node);
    if (!server) return [];
    try {
      const request = { node, chunk, version, stampMin: stamp };
      return [{ node, version, ...(await chunkServerAt(server.address).randomSetVersion(request, { timeoutMs: ASK_TIMEOUT_MS })) }];
    } catch (error) {
      log.warn({ chunk, node, version, error: messageOf(error) }, 'random.version.untold');
      return [];
    }
  });
  return (await Promise.all(calls)).flat();
}

/**
 * Makes the replica on `target` equal to the first readable one of `sources`, which must all be current. If `target.version` is set, the replica
 * already exists, and must keep this version during the copy.
 */
export async function pullReplica(
  { chunkServers, chunkServerAt, log }: MasterContext,
  { chunk, version, stamp, chunkBytes }: RandomChunkRow,
  target: { node: string; version?: number },
  sources: readonly string[],
): Promise<{ source: string; digest: number; copiedBytes: number } | { failure: string }> {
  let failure = `no replica of chunk ${chunk} is on a running server`;
  for (const source of sources) {
    const [server, address] = [chunkServers.get(target.node), chunkServers.get(source)?.address];
    if (!server || address === undefined) continue;
    try {
      const request = { node: target.node, chunk, version, stampMin: stamp, ownVersion: target.version, capacityBytes: chunkBytes };
      const from = { node: source, address };
      return { source, ...(await chunkServerAt(server.address).randomPull({ ...request, from }, { timeoutMs: PULL_TIMEOUT_MS })) };
    } catch (error) {
      failure = messageOf(error);
      log.warn({ chunk, from: source, to: target.node, error: failure }, 'random.copy.failed');
    }
  }
  return { failure };
}
