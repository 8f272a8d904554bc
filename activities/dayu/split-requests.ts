import type { Shares } from '../../services/dayu/contract.ts';
import { explainDayu } from './failures.ts';
import type { DayuServices } from './services.ts';

/** Splits an application's traffic between versions. Empty `shares` sends requests to all instances again. Idempotent. */
export function createSplitRequests({ dayuMaster }: Pick<DayuServices, 'dayuMaster'>) {
  return async function splitRequests(request: { application: string; shares: Shares }): Promise<void> {
    try {
      await dayuMaster.split(request, { timeoutMs: 8_000 });
    } catch (error) {
      throw explainDayu(error);
    }
  };
}
