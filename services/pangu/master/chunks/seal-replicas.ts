import { setTimeout as delay } from 'node:timers/promises';
import { hasCode, messageOf } from '../../../base/errors.ts';
import type { LogMark } from '../../chunk-contract.ts';
import type { FoundReplica } from '../../core/log-end.ts';
import type { MasterContext } from '../context.ts';

const SEAL_TIMEOUT_MS = 5_000;
/**
 * How long to wait for the other replicas after the first has answered. Short, because writers are waiting and a healthy server answers at once.
 * Replicas without an answer are dropped and copied again.
 */
const STRAGGLER_MS = 1_500;

export interface SealedReplica extends FoundReplica {
  readonly marks: readonly LogMark[];
}

export interface SealedReplicas {
  readonly replicas: SealedReplica[];
  /** Nodes that did not answer, or whose disk failed. It is unknown how much of the chunk they have, and whether they will come back. */
  readonly silent: string[];
}

/**
 * Stops an open chunk from growing, before a master decides its final length: seals it at its current length on every replica that answers. A replica
 * that does not know the chunk, or cannot read it, counts as empty. `marks`: for a log, each writer's last call.
 */
export async function sealOnAllReplicas(
  { chunkServers, chunkServerAt, log }: MasterContext,
  chunk: string,
  nodes: readonly string[],
): Promise<SealedReplicas> {
  const replicas: SealedReplica[] = [];
  let answered = (): void => {};
  const firstAnswer = new Promise<void>((resolve) => {
    answered = resolve;
  });
  const all = Promise.all(
    nodes.map(async (node) => {
      const server = chunkServers.get(node);
      try {
        if (!server) throw new Error('it is not registered');
        const { marks = [], ...found } = await chunkServerAt(server.address).seal(
          { node, chunk, durable: true },
          { timeoutMs: SEAL_TIMEOUT_MS },
        );
        replicas.push({ node, marks, ...found });
        answered();
      } catch (error) {
        if (hasCode(error, 'NoChunk', 'Draining', 'BadChecksum')) replicas.push({ node, length: 0, marks: [] });
        log.debug({ chunk, node, error: messageOf(error) }, 'chunk.freeze.failed');
      }
    }),
  );
  const waiting = new AbortController();
  const stragglerTimeout = firstAnswer.then(() => delay(STRAGGLER_MS, undefined, { signal: waiting.signal })).catch(() => {});
  await Promise.race([all, stragglerTimeout]);
  waiting.abort();
  const inTime = [...replicas];
  return { replicas: inTime, silent: nodes.filter((node) => !inTime.some((replica) => replica.node === node)) };
}

/** Truncates a sealed chunk; returns the nodes where this failed. */
export async function truncateReplicas(
  { chunkServers, chunkServerAt, log }: MasterContext,
  chunk: string,
  length: number,
  nodes: readonly string[],
): Promise<string[]> {
  const failed = await Promise.all(
    nodes.map(async (node) => {
      try {
        const address = chunkServers.get(node)!.address;
        await chunkServerAt(address).seal({ node, chunk, length, durable: true }, { timeoutMs: SEAL_TIMEOUT_MS });
        return [];
      } catch (error) {
        log.warn({ chunk, node, error: messageOf(error) }, 'chunk.seal.failed');
        return [node];
      }
    }),
  );
  return failed.flat();
}
