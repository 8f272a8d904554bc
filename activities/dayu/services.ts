import type { dayuAgentService } from '../../services/dayu/agent-contract.ts';
import type { dayuMasterService } from '../../services/dayu/master-contract.ts';
import type { ServiceClient } from '../../services/kuafu/contract.ts';

/** Dependencies of Dayu's activities on the task queue `feitian`. */
export interface DayuServices {
  dayuMaster: ServiceClient<typeof dayuMasterService>;
  dayuAgent(node: string): Pick<ServiceClient<typeof dayuAgentService>, 'instances'>;
}
