import { quantity } from '../../services/base/units.ts';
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

/** The check before a dead host is removed. Even with `force`, it fails while the cluster's own database has no primary, whose newest commits it may have. */
export async function assertNothingOnlyOn(connection: Connection, node: string, { force = false } = {}): Promise<void> {
  const master = connection.kuafu.service(masterService, `nuwa://${connection.cluster}/${MASTER_SERVICE}/`);
  const { chunks } = await master.countLastReplicas({ node });
  const atRisk = chunks > 0 ? [`${quantity(chunks, 'chunk')} of files ("feitian fs fsck" names them)`] : [];
  for (const database of await new DatabaseRecords(connection.nuwa).list())
    if (database.nodes.includes(node) && !primaryOf(await new Keepers(connection).instances(database)))
      atRisk.push(`the newest commits of the database ${database.name}`);
  if (atRisk.length > 0 && !force)
    throw new Error(
      `${node} may have the only copy of ${atRisk.join(', and of ')}. Bring it back if you can. If its disks are lost, "feitian leave ${node} --dead --force" gives that data up`,
    );
}
