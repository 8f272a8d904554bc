import { repairSources } from '../../core/random-replicas.ts';
import type { MasterContext } from '../context.ts';
import { findRandomAccessChunk } from './random-rows.ts';
import { probeReplicas } from './replica-calls.ts';

/**
 * For fsck: compares the readable, complete replicas with the highest version (`sources`) of a chunk of a closed random-access file. Returns, for
 * each node, the nodes whose replicas differ from its own. Both sides of a difference are reported, because it is unknown which is right.
 */
export async function findDivergent(context: MasterContext, chunk: string): Promise<Map<string, string[]>> {
  const row = await findRandomAccessChunk(context.db, chunk);
  if (!row || row.open) return new Map();
  const sources = repairSources((await probeReplicas(context, row)).states, row);
  if (new Set(sources.map(({ digest }) => digest)).size <= 1) return new Map();
  // The differences prove nothing if a writer has opened the file meanwhile.
  if ((await findRandomAccessChunk(context.db, chunk))?.epoch !== row.epoch) return new Map();
  return new Map(sources.map(({ node, digest }) => [node, sources.filter((other) => other.digest !== digest).map((other) => other.node)]));
}
