import type { Placement, Removal } from '../../services/dayu/contract.ts';
import { parseRollout } from '../../services/dayu/core/rollout.ts';
import { explainDayu } from './failures.ts';
import type { DayuServices } from './services.ts';

/**
 * First step of removing an application: takes its rollout lock, so that no rollout can start meanwhile. Idempotent for the same run. Returns its
 * placements (which version each node runs); if there are none, it is not locked. `desired` is the release that Dayu should keep running, and `facts`
 * the application's state under the lock. Failures: UnknownApplication, UnknownNode, RolloutInProgress.
 */
export function createBeginRemoval({ dayuMaster }: Pick<DayuServices, 'dayuMaster'>) {
  return async function beginRemoval({ removal, ...self }: { workflowId: string; runId: string; removal: Removal }): Promise<Placement[]> {
    const { application, user } = removal;
    try {
      const { placements, desired } = await dayuMaster.application({ application }, { timeoutMs: 8_000 });
      const version = placements[0]?.version ?? desired?.version;
      if (version === undefined) return [];
      const parsed = parseRollout({ application, version, user });
      if (!parsed.ok) throw new Error(`a rollout of ${application} cannot be described`);
      const facts = await dayuMaster.beginRollout({ ...self, rollout: parsed.rollout, isRemoval: true }, { timeoutMs: 8_000 });
      // The application runs nowhere, but would be started again unless the removal is recorded.
      if (facts.placements.length === 0) await dayuMaster.endRollout({ ...self, state: 'removed', reason: '' }, { timeoutMs: 8_000 });
      return facts.placements;
    } catch (error) {
      throw explainDayu(error);
    }
  };
}
