import type { Random } from '../../base/random.ts';

export interface CandidateDisk {
  freeBytes: number;
  /** Number of running operations. */
  busy: number;
}

/** With this many running operations, a disk is chosen half as often. This is about the number with which a disk reaches its full speed. */
const BUSY_HALVING = 8;

/**
 * Chooses the disk of a node for a new chunk: at random, weighted by free bytes and queue length, among disks that have space for the whole
 * chunk. So disks of different sizes fill up evenly, and slow ones get less. If none has enough space, the one with the most is used, because the
 * chunk may stay shorter.
 */
export function pickDisk<D extends CandidateDisk>(disks: readonly D[], chunkBytes: number, random: Random): D | undefined {
  const withSpace = disks.filter(({ freeBytes }) => freeBytes >= chunkBytes);
  if (withSpace.length === 0) return [...disks].sort((a, b) => b.freeBytes - a.freeBytes)[0];
  const weightOf = ({ freeBytes, busy }: D): number => freeBytes / (1 + busy / BUSY_HALVING);
  let draw = random.next() * withSpace.reduce((sum, disk) => sum + weightOf(disk), 0);
  return withSpace.find((disk) => (draw -= weightOf(disk)) < 0) ?? withSpace.at(-1);
}
