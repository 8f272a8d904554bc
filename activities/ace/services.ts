import type { Identity } from '../../services/kuafu/guard-contract.ts';
import type { PanguClient } from '../../services/pangu/contract.ts';
import type { DayuServices } from '../dayu/services.ts';
import type { Submitters } from '../fuxi/admit/check-submitter.ts';

/** Dependencies of ACE's activities. A push is one run of `feitian app push`, which builds and deploys a new version of a web app. */
export interface AceServices extends Pick<DayuServices, 'dayuMaster'> {
  pangu: PanguClient;
  /** Verifies the signatures of pushes. Absent in clusters without keys. */
  pushers?: Submitters;
  /** Signs the jobs of a push. Set if the cluster requires signed jobs. */
  jobSigner?: Pick<Identity, 'present'>;
}
