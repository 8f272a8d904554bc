/**
 * Plans the next move of chunks between the disks of one node, if any. Disks are compared by their used fraction. Moves start when two disks differ
 * by more than `START_DIFFERENCE`, and stop below `STOP_DIFFERENCE`; without this hysteresis, each new chunk would start new moves. All chunks of a
 * retiring disk are moved. The target never becomes fuller than the source, so no move is undone later.
 */
export interface BalanceDisk {
  id: string;
  state: 'healthy' | 'retiring';
  /** Moving chunks between two directories on the same device would change nothing. */
  device: string;
  freeBytes: number;
  totalBytes: number;
}

export interface DiskMove {
  from: string;
  to: string;
  /** Maximum size of the chunks to move. */
  bytesMax: number;
}

const START_DIFFERENCE = 0.1;
const STOP_DIFFERENCE = 0.03;

/** `moving`: balancing is in progress, so `STOP_DIFFERENCE` applies. */
export function planDiskMove(disks: readonly BalanceDisk[], moving: boolean): DiskMove | undefined {
  const targets = disks
    .filter(({ state, totalBytes }) => state === 'healthy' && totalBytes > 0)
    .sort((a, b) => usedShare(a) - usedShare(b));
  const retiring = disks.find(({ state }) => state === 'retiring');
  const emptiest = targets[0];
  if (!emptiest) return undefined;
  if (retiring) return { from: retiring.id, to: emptiest.id, bytesMax: emptiest.freeBytes };
  const fullest = targets.filter(({ device }) => device !== emptiest.device).at(-1);
  if (!fullest) return undefined;
  const difference = usedShare(fullest) - usedShare(emptiest);
  if (difference <= (moving ? STOP_DIFFERENCE : START_DIFFERENCE)) return undefined;
  // Solves used(full) - b/total(full) >= used(empty) + b/total(empty) for the moved bytes b.
  const bytesMax = Math.min(emptiest.freeBytes, Math.floor(difference / (1 / fullest.totalBytes + 1 / emptiest.totalBytes)));
  return { from: fullest.id, to: emptiest.id, bytesMax };
}

function usedShare({ freeBytes, totalBytes }: BalanceDisk): number {
  return 1 - freeBytes / totalBytes;
}
