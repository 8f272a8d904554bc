import type { PanguServices } from './services.ts';

/** Claims the repair work for `forMs`, during which the masters' control loop copies no chunks. `forMs: 0` releases the claim. */
export function createClaimRepair({ panguMaster }: PanguServices) {
  return async function claimRepair(request: { holder: string; forMs: number }): Promise<void> {
    await panguMaster.claimRepair(request);
  };
}
