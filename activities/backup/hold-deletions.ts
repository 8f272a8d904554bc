import type { BackupServices } from './services.ts';

/** Duration of a hold, during which Pangu keeps deleted chunks. Longer than any backup step, and than the time between renewals in a pause. */
export const HOLD_MS = 3_600_000;

/** Name under which Pangu's masters record the hold of a backup. `set` is the backup's id. */
export const holderOf = (set: string): string => `backup ${set}`;

/** Keeps the chunks of deleted files on disk while a backup needs them. `forMs: 0` releases them. */
export function createHoldDeletions({ panguMaster }: Pick<BackupServices, 'panguMaster'>) {
  return async function holdDeletions({ set, forMs }: { set: string; forMs: number }): Promise<void> {
    await panguMaster.holdDeletions({ holder: holderOf(set), forMs });
  };
}

/** Runs `work`, which may take longer than one hold. Deletions are held from before it starts until `HOLD_MS` after it ends. */
export async function withDeletionsHeld<T>(
  { panguMaster }: Pick<BackupServices, 'panguMaster'>,
  set: string,
  work: () => Promise<T>,
): Promise<T> {
  const hold = () => panguMaster.holdDeletions({ holder: holderOf(set), forMs: HOLD_MS });
  await hold();
  // If a renewal fails, the next one still comes long before the hold ends.
  const renewing = setInterval(() => void hold().catch(() => {}), HOLD_MS / 4);
  try {
    const result = await work();
    await hold();
    return result;
  } finally {
    clearInterval(renewing);
  }
}
