import type { ServiceClient } from '../../services/kuafu/contract.ts';
import type { odpsService } from '../../services/odps/contract.ts';
import type { Submitters } from '../fuxi/admit/check-submitter.ts';

export interface OdpsServices {
  odps: Pick<ServiceClient<typeof odpsService>, 'plan' | 'compact'>;
  /** Verifies who submitted a job. Set only if the cluster requires signed jobs. */
  submitters?: Submitters;
}
