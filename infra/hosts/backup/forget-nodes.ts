/** Removes the original's hosts and nodes from restored data. A new host may have the name of an old one, and must inherit nothing by that. */
import { sql } from 'drizzle-orm';
import { type Database, inTransaction } from '../../../services/base/database.ts';
import { newId } from '../../../services/base/ids.ts';
import { BRIDGES_PATH } from '../../../services/ecs/contract.ts';
import { EPOCH_PATH } from '../../../services/fuxi/master/leadership.ts';
import { encode } from '../../../services/hosts/client.ts';
import { unpackBytes } from '../../../services/nuwa/core/tree/bytes.ts';
import type { Change } from '../../../services/nuwa/core/tree/command.ts';
import { nodeRows } from '../../../services/nuwa/core/tree/snapshot.ts';
import type { TreeState } from '../../../services/nuwa/core/tree/state.ts';
import { NUWA_MARK_PATH } from '../../../services/pangu/master/control/mark-storage.ts';

const DROPPED = [
  '/dayu/hosts',
  '/dayu/upgrade',
  '/zhongkui/keys(-lock)?',
  '/nodes/[^/]+',
  '/fuxi/drained/[^/]+',
  // Patroni's state of the cluster's own database, and the addresses that those of RDS call when Nuwa is down.
  '/dayu/guests/feitian',
  '/dayu/guests/(?!feitian/).+/failsafe',
  BRIDGES_PATH,
  NUWA_MARK_PATH,
];
const DROPPED_PATH = new RegExp(`^(${DROPPED.join('|')})$`);
const VOLUME_SET_PATH = /^\/dayu\/volumes\/[^/]+\/[^/]+\/\d+$/;

export function changesToForgetNodes(state: TreeState): Change[] {
  const changes: Change[] = [];
  for (const [path, value] of nodeRows(state)) {
    if (DROPPED_PATH.test(path)) changes.push({ kind: 'delete', path, recursive: true });
    // The value is the address of the leading FuxiMaster. The node stays, because its version must keep growing.
    else if (path === EPOCH_PATH) changes.push({ kind: 'set', path, value: encode({}) });
    // An instance starts with empty volumes if a node that is up seems to use the old ones.
    else if (VOLUME_SET_PATH.test(path))
      changes.push({ kind: 'set', path, value: encode({ ...JSON.parse(Buffer.from(unpackBytes(value)).toString()), inUse: false }) });
  }
  return changes;
}

/** Gives each chunk one replica, on `node`. Services keep their releases, but lose their nodes. It can be repeated. */
export async function moveTablesToNode(db: Database, node: string): Promise<void> {
  await inTransaction(db, async (tx) => {
    await tx.execute(
      sql`insert into pangu.replicas (chunk, node) select distinct chunk, ${node} from pangu.replicas on conflict do nothing`,
    );
    await tx.execute(sql`delete from pangu.replicas where node <> ${node}`);
    await tx.execute(sql`update pangu.chunks set primary_node = ${node} where primary_node <> ${node}`);
    // With the original's id, the copy could write to the original's backup store.
    await tx.execute(sql`update pangu.parts set storage = ${newId('storage')} where name = 'database'`);
    await tx.execute(sql`
      with removed as (delete from dayu.placements returning application, node, configuration)
      insert into dayu.placement_history (application, node, configuration, why, workflow_id, run_id)
      select application, node, configuration, 'the cluster was restored on other hosts', 'restore', 'restore' from removed`);
  });
}
