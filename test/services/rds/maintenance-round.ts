import { createMaintenanceRound } from '../../../infra/worker/background/maintain-databases.ts';
import { silentLogger } from '../../../services/base/log.ts';
import { joinAsAdmin, type TestCluster } from '../../helpers/cluster.ts';

/** The round in which a worker maintains all databases, to be run at times that the test chooses. `member` must leave afterwards. */
export async function openMaintenanceRound({ pangu, temporal: client, cluster }: TestCluster) {
  const member = await joinAsAdmin(cluster.info, 'test');
  return { member, round: createMaintenanceRound({ ...member, pangu, client, log: silentLogger }) };
}
