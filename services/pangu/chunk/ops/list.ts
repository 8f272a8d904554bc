import { firstSortedNames } from '../../core/first-sorted-names.ts';
import type { ChunkServerContext, Request } from '../context.ts';
import { quarantinesOf } from '../disks/quarantines.ts';

/** Returns one page of this server's chunk ids: ordinary and random-access ones, and on request quarantined ones (unknown to the database). */
export async function list(context: ChunkServerContext, request: Request<'list'>) {
  const { after = '', limit, quarantined = false } = request;
  const plain = await context.store.list(after, limit);
  const randomAccess = (await context.random.list()).filter((chunk) => chunk > after);
  const inQuarantine = quarantined ? await quarantinedAfter(context, after, limit + 1) : [];
  const chunks = [...new Set([...plain.chunks, ...randomAccess, ...inQuarantine])].sort();
  return { chunks: chunks.slice(0, limit), more: plain.more || chunks.length > limit };
}

async function quarantinedAfter({ store, random: randomAccess }: ChunkServerContext, after: string, limit: number): Promise<string[]> {
  const names: string[] = [];
  for (const { quarantine } of quarantinesOf(store, randomAccess))
    for await (const { chunk } of quarantine.list()) if (chunk > after) names.push(chunk);
  return firstSortedNames(names, limit);
}
