import { FUXI_MASTER_SERVICE } from '../../services/fuxi/contract.ts';
import { fuxiMasterService } from '../../services/fuxi/master-contract.ts';
import type { ServiceClient } from '../../services/kuafu/contract.ts';
import { answerOn } from '../terminal/answer.ts';
import { type ClusterConnection, withClusterConnection } from './cluster.ts';

export type FuxiMaster = ServiceClient<typeof fuxiMasterService>;

export function fuxiMasterOf({ cluster, kuafu }: ClusterConnection): FuxiMaster {
  return kuafu.service(fuxiMasterService, `nuwa://${cluster.name}/${FUXI_MASTER_SERVICE}/`);
}

export const onFuxi = answerOn<FuxiMaster>(({ dir }, use) => withClusterConnection(dir, (connection) => use(fuxiMasterOf(connection))));
