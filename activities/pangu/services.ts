import type { ServiceClient } from '../../services/kuafu/contract.ts';
import type { MasterContract } from '../../services/pangu/master-contract.ts';

/** The clients that Pangu's activities use. */
export interface PanguServices {
  panguMaster: ServiceClient<MasterContract>;
}
