import type { KuafuClient } from '../../services/kuafu/contract.ts';
import type { DayuServices } from '../dayu/services.ts';
import type { FuxiServices } from '../fuxi/services.ts';
import type { RunLockServices } from '../run-lock.ts';

/** Dependencies of the RDS and ECS activities. */
export interface KeeperServices extends RunLockServices, Pick<DayuServices, 'dayuMaster'>, Pick<FuxiServices, 'fuxiMaster' | 'pangu'> {
  kuafu: KuafuClient;
}
