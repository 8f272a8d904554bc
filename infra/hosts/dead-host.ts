/** Takes the node of a dead host out of the cluster. Unlike a shrink, this can copy nothing from it. */
import { hasCode, ignoreCodes } from '../../services/base/errors.ts';
import { quantity } from '../../services/base/units.ts';
import { NODES_PATH } from '../../services/fuxi/contract.ts';
import type { KuafuClient } from '../../services/kuafu/contract.ts';
import type { NuwaClient } from '../../services/nuwa/contract.ts';
import { MASTER_SERVICE, masterService } from '../../services/pangu/master-contract.ts';
import { DatabaseRecords, Keepers } from '../../services/rds/client.ts';
import { primaryOf } from '../../services/rds/core/goals.ts';

interface Connection {
  cluster: string;
  nuwa: NuwaClient;
  kuafu: KuafuClient;
}

const masterOf = ({ cluster, kuafu }: Connection) => kuafu.service(masterService, `nuwa://${cluster}/${MASTER_SERVICE}/`);

/** Also fails while the cluster's own database has no primary, since the host may then have its newest commits. */
export async function assertNothingOnlyOn(connection: Connection, node: string): Promise<void> {
  const { chunks } = await masterOf(connection).countLastReplicas({ node });
  const atRisk = chunks > 0 ? [`${quantity(chunks, 'chunk')} of files ("feitian fs fsck" names them)`] : [];
  for (const database of await new DatabaseRecords(connection.nuwa).list())
    if (database.nodes.includes(node) && !primaryOf(await new Keepers(connection).instances(database)))
      atRisk.push(`the newest commits of the database ${database.name}`);
  if (atRisk.length > 0)
    throw new Error(
      `${node} may have the only copy of ${atRisk.join(', and of ')}. Bring it back if you can. If its disks are lost, "feitian leave ${node} --dead --force" gives that data up`,
    );
}

/** Starts the repair of a removed host's replicas. @returns whether that is done, and the node is forgotten */
export async function forgetNode(connection: Connection, node: string): Promise<boolean> {
  await connection.nuwa.delete(`${NODES_PATH}/${node}`).catch(ignoreCodes('NoNode'));
  try {
    await masterOf(connection).declareDead({ node });
    await masterOf(connection).forgetNode({ node });
    return true;
  } catch (error) {
    if (hasCode(error, 'EINVAL')) return false;
    throw error;
  }
}
