import type { Database } from '../../base/database.ts';
import type { Logger } from '../../base/log.ts';
import type { CallContext } from '../../kuafu/contract.ts';
import type { ClusterKey } from '../cluster-key.ts';

/** Dependencies of the calls that manage access keys. The secrets of all access keys are derived from `clusterKey`. */
export interface KeysContext {
  readonly cluster: string;
  readonly db: Database;
  readonly clusterKey: ClusterKey;
  readonly log: Logger;
}

export type Caller = CallContext['caller'];
