import type { Resources } from '../../../services/fuxi/contract.ts';
import { capacityOf, NO_CAPACITY } from '../../../services/fuxi/core/plan/capacity.ts';
import type { Capacity } from '../../../services/fuxi/sql-contract.ts';
import type { FuxiServices } from '../services.ts';

/** What the nodes offer for containers of this size. Planning does not wait for a FuxiMaster that is down. */
export async function findCapacity({ fuxiMaster }: Pick<FuxiServices, 'fuxiMaster'>, resources: Resources): Promise<Capacity> {
  try {
    const { nodes } = await fuxiMaster.nodes({}, { timeoutMs: 5_000 });
    return capacityOf(
      nodes.filter(({ problem, isDrained }) => !problem && !isDrained),
      resources,
    );
  } catch {
    return NO_CAPACITY;
  }
}

/** Whether any quota group has a maximum, or nodes of its own. */
export const hasGroupLimits = ({ fuxiMaster }: Pick<FuxiServices, 'fuxiMaster'>): Promise<boolean> =>
  fuxiMaster.groups({}, { timeoutMs: 5_000 }).then(
    ({ groups }) => groups.some(({ settings }) => Object.keys({ ...settings.max, ...settings.nodes }).length > 0),
    () => true,
  );
