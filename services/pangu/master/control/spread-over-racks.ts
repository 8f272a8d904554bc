import { messageOf } from '../../../base/errors.ts';
import { inParallel } from '../../../base/in-parallel.ts';
import type { RateLimiter } from '../../core/pace.ts';
import { pickMoveToOtherRack, type UnderReplicatedChunk } from '../../core/pick-copy.ts';
import type { ControlContext } from './context.ts';
import { copyAtPace } from './copy-at-pace.ts';

const MOVES_AT_ONCE = 2;

/**
 * Moves replicas that share a rack, as after a repair during a rack outage, to other racks that have space. `pace` limits the bytes per second, and
 * `ending` is the signal to stop. @returns how many were moved
 */
export async function spreadOverRacks(
  control: ControlContext,
  badlySpread: readonly UnderReplicatedChunk[],
  pace: RateLimiter,
): Promise<number> {
  const { chunkServers, random, ending, log } = control;
  let moved = 0;
  const move = async (chunk: UnderReplicatedChunk): Promise<void> => {
    const picked = pickMoveToOtherRack(chunk, chunkServers.list(), random);
    if (!picked) return;
    try {
      const request = { chunk: chunk.chunk, ...picked, cause: 'another replica is in the same rack' };
      const { outcome } = await copyAtPace(control, { pace, atOnce: MOVES_AT_ONCE, length: chunk.length }, request);
      if (outcome === 'done') moved++;
    } catch (error) {
      if (!ending.aborted) log.warn({ chunk: chunk.chunk, error: messageOf(error) }, 'chunk.moving-apart.failed');
    }
  };
  await inParallel(badlySpread, MOVES_AT_ONCE, move, () => !ending.aborted);
  return moved;
}
