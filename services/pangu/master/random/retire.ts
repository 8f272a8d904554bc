import { setTimeout as delay } from 'node:timers/promises';
import { sql } from 'drizzle-orm';
import { type Queryable, rows } from '../../../base/database.ts';
import { hasCode } from '../../../base/errors.ts';
import { RANDOM_VERSION_MAX } from '../../random-chunk-contract.ts';
import { RANDOM_LOCATION_MS } from '../../random-contract.ts';
import { deleteChunksOn } from '../chunks/delete-chunks.ts';
import { deletionHolds } from '../chunks/hold-deletions.ts';
import type { MasterContext } from '../context.ts';

const RETIRE_TIMEOUT_MS = 1_000;
/** Safety margin, because the clocks of readers may run slightly slower than ours. */
const WAIT_FACTOR = 1.25;

/**
 * Deletes the replicas that were dropped from a random-access chunk's replica set, so that clients with a cached location can't read them. If a
 * server does not answer, this waits until no cached location is valid any more. While a backup suspends deletions (`isHeld`), a replica stays on
 * disk with the highest possible version, so that it refuses all readers except the backup. A backup that starts later does not need that replica.
 */
export async function retireReplicas(context: MasterContext, chunk: string, nodes: readonly string[]): Promise<void> {
  if (nodes.length === 0) return;
  const { db, chunkServers, chunkServerAt } = context;
  const sinceMs = performance.now();
  const isHeld = (await deletionHolds(db)).length > 0;
  const longMissing = nodes.some((node) => !chunkServers.get(node)) ? await longMissingNodes(db) : [];
  const retired = await Promise.all(
    nodes.map(async (node) => {
      const server = chunkServers.get(node);
      if (!server) return longMissing.includes(node);
      const retiring = isHeld
        ? chunkServerAt(server.address).randomSetVersion({ node, chunk, version: RANDOM_VERSION_MAX }, { timeoutMs: RETIRE_TIMEOUT_MS })
        : deleteChunksOn(context, { node, address: server.address }, [chunk], RETIRE_TIMEOUT_MS);
      return retiring.then(
        () => true,
        (error) => hasCode(error, 'WrongNode', 'NoChunk'),
      );
    }),
  );
  if (retired.includes(false)) await awaitLocationExpiry(performance.now() - sinceMs);
}

/** Servers that have been missing for longer than any location is cached, so no client reads from them. */
async function longMissingNodes(db: Queryable): Promise<string[]> {
  const missed = await rows<{ id: string }>(
    db,
    sql`select id from pangu.nodes where gone_at < now() - make_interval(secs => ${(2 * RANDOM_LOCATION_MS * WAIT_FACTOR) / 1_000})`,
  );
  return missed.map(({ id }) => id);
}

/** Waits until all locations that clients cached `sinceMs` milliseconds ago have expired. */
export async function awaitLocationExpiry(sinceMs = 0): Promise<void> {
  const waitMs = RANDOM_LOCATION_MS * WAIT_FACTOR - sinceMs;
  if (waitMs > 0) await delay(waitMs);
}
