import { systemClock } from '../../../services/base/clock.ts';
import { type Loop, startLoop } from '../../../services/base/loop.ts';
import { createMetrics } from '../../../services/base/metrics.ts';
import { readRemoved } from '../../../services/hosts/client.ts';
import { listLiveNodes } from '../../../services/keepers/client.ts';
import type { PanguClient } from '../../../services/pangu/contract.ts';
import { DatabaseRecords, Keepers, purgeDatabase } from '../../../services/rds/client.ts';
import { type Database, REMOVED_KEEP_MS } from '../../../services/rds/contract.ts';
import { primaryOf } from '../../../services/rds/core/goals.ts';
import { DATABASE_METRICS } from '../../../services/rds/metrics.ts';
import { databaseWorkflowId } from '../../../services/rds/work-contract.ts';
import { readRestoreRecord } from '../../directory/restored-file.ts';
import { type MaintenanceServices, startUnlessIdInUse } from './maintenance.ts';

const POLL_MS = 15_000;
/**
 * How long a node must be down before its standbys move. Longer than a reboot, because a new standby must copy the whole database. A failed move is
 * retried after the same time.
 */
const NODE_LOST_AFTER_MS = 10 * 60_000;
/** A removed host will not return, so its standbys move as soon as a node can take them. */
const REMOVED_NODE_RETRY_MS = 30_000;

type Services = MaintenanceServices & { pangu: PanguClient };

export function startDatabaseMaintenance(services: Services): Loop {
  const round = createMaintenanceRound(services);
  return startLoop({ name: 'rds.care', intervalMs: POLL_MS, clock: systemClock, log: services.log, round: () => round(Date.now()) });
}

/**
 * Creates the periodic RDS maintenance that every worker runs. Each round reports metrics, starts an `rdsChange` workflow to move each standby off a
 * lost node, and purges databases that were removed more than REMOVED_KEEP_MS ago.
 */
export function createMaintenanceRound(services: Services): (nowMs: number) => Promise<void> {
  const { nuwa, client, log } = services;
  const records = new DatabaseRecords(nuwa);
  const metrics = createMetrics(DATABASE_METRICS);
  let downSinceMs = new Map<string, number>();

  const move = async (database: Database, node: string): Promise<void> => {
    const instances = await new Keepers(services).instances(database);
    // Without a primary, the lost node may have the only copy of some commits.
    if (!primaryOf(instances) || instances.some((each) => each.node === node)) return;
    const document = { database: database.name, leave: [node], user: 'rds' };
    await startUnlessIdInUse(client, 'rdsChange', {
      workflowId: databaseWorkflowId(database.name),
      args: [document],
      staticSummary: `move the database ${database.name} off ${node}`,
    });
    log.warn({ database: database.name, node }, 'rds.node_lost');
  };

  return async (nowMs) => {
    const databases = (await records.list()).filter(({ state }) => state !== 'creating' && state !== 'removing');
    metrics.instances.reset();
    for (const { name, instances } of databases) metrics.instances.set({ database: name }, instances);

    const up = databases.length === 0 ? [] : await listLiveNodes(nuwa);
    const down = databases.flatMap(({ nodes }) => nodes).filter((node) => !up.includes(node));
    downSinceMs = new Map(down.map((node) => [node, downSinceMs.get(node) ?? nowMs]));
    const removed = down.length === 0 ? [] : (await readRemoved(nuwa)).map(({ name }) => name);
    for (const [node, sinceMs] of downSinceMs) {
      const hasTarget = databases.some(({ nodes }) => nodes.includes(node) && up.some((each) => !nodes.includes(each)));
      if (nowMs - sinceMs < (removed.includes(node) && hasTarget ? REMOVED_NODE_RETRY_MS : NODE_LOST_AFTER_MS)) continue;
      downSinceMs.set(node, nowMs);
      for (const database of databases) if (database.nodes.includes(node)) await move(database, node);
    }

    const restored = await readRestoreRecord(process.env.FEITIAN_DIR);
    if (restored?.expiryPaused) return;
    for (const database of await records.removed())
      if (nowMs - database.removedAtMs! > REMOVED_KEEP_MS)
        await purgeDatabase(services, withoutInheritedBackups(database, restored?.at)).catch((error) =>
          log.warn({ error, database: database.name }, 'rds.not_purged'),
        );
  };
}

/** A database that predates a restore of the cluster points to the original cluster's backups. Drop that location, so a purge spares them. */
function withoutInheritedBackups(database: Database, restoredAt: string | undefined): Database {
  const isOriginals = restoredAt !== undefined && database.createdAtMs < Date.parse(restoredAt);
  return isOriginals ? { ...database, backups: undefined } : database;
}
