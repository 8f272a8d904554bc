import type { MasterContext } from '../context.ts';
import { endLogChunk, openChunkOf } from './log-locations.ts';

const ASK_TIMEOUT_MS = 2_000;

/**
 * Determines how much of a log's open chunk was acknowledged, when its primary replica does not answer a reader. If the primary answers this master
 * (`leads`: it is still the primary), it gives `length`. Otherwise the chunk is sealed, so that records that readers have seen cannot disappear.
 * `settled`: the length is known now, also if the chunk is no longer the open one (`moved`).
 */
export async function resolveLogLength(
  context: MasterContext,
  file: string,
  chunk: string,
): Promise<{ settled: boolean; length?: number }> {
  const open = await openChunkOf(context.db, file);
  if (open?.id !== chunk) return { settled: true };
  const primary = context.chunkServers.get(open.primary);
  const state =
    primary &&
    (await context
      .chunkServerAt(primary.address)
      .chunkState({ node: primary.id, chunk }, { timeoutMs: ASK_TIMEOUT_MS })
      .catch(() => undefined));
  if (state?.leads && state.acknowledgedLength >= open.length) return { settled: true, length: state.acknowledgedLength };
  const outcome = await endLogChunk(context, { file, chunk });
  return { settled: outcome === 'ended' || outcome === 'moved' };
}
