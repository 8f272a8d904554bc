import type { OutsideObjects } from '../../services/connections/objects-contract.ts';
import type { SharedStore } from '../../services/datasets/files-contract.ts';
import type { fuxiMasterService } from '../../services/fuxi/master-contract.ts';
import type { CutTask, SqlPlanner } from '../../services/fuxi/sql-contract.ts';
import type { SqlTables } from '../../services/fuxi/tables-contract.ts';
import type { ServiceClient } from '../../services/kuafu/contract.ts';
import type { FindUnchangedLoad } from '../../services/lineage/publish-contract.ts';
import type { NuwaClient } from '../../services/nuwa/contract.ts';
import type { ossFilesService } from '../../services/oss/files-contract.ts';
import type { PanguClient } from '../../services/pangu/contract.ts';
import type { Secrets } from '../../services/secrets/client.ts';
import type { shennongService } from '../../services/shennong/contract.ts';
import type { Submitters } from './admit/check-submitter.ts';

/** Dependencies of Fuxi's activities on the task queue `feitian`. */
export interface FuxiServices {
  pangu: PanguClient;
  /** Files in directories that all nodes mount (`file://` paths). */
  sharedFiles: SharedStore;
  ossFiles: ServiceClient<typeof ossFilesService>;
  /** The objects in the buckets of connections (`s3://` paths). */
  outsideObjects: OutsideObjects;
  nuwa: Pick<NuwaClient, 'create' | 'transact'>;
  sql: SqlPlanner;
  cutTask: CutTask;
  sqlTables: SqlTables;
  findUnchangedLoad: FindUnchangedLoad;
  secrets: Secrets;
  shennong: Pick<ServiceClient<typeof shennongService>, 'recordJob' | 'succeededJob'>;
  fuxiMaster: ServiceClient<typeof fuxiMasterService>;
  /** Set if the cluster requires signed jobs. */
  submitters?: Submitters;
}
