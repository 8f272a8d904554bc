import type { ServiceClient } from '../../services/kuafu/contract.ts';
import { MASTER_SERVICE, type MasterContract, masterService } from '../../services/pangu/master-contract.ts';
import type { ClusterConnection } from './cluster.ts';

/** An RPC client of Pangu's masters, found through Nuwa, for commands that call them directly. */
export function panguMasterOf({ cluster, kuafu }: ClusterConnection): ServiceClient<MasterContract> {
  return kuafu.service(masterService, `nuwa://${cluster.name}/${MASTER_SERVICE}/`);
}
