/** Activities that lock a database for a workflow run (`holder`), and create, change and delete its record (its desired state) in Nuwa. */

import { isPortFree } from '../../services/base/listen-at.ts';
import { Routes } from '../../services/dayu/client.ts';
import type { RecordChange } from '../../services/keepers/contract.ts';
import { ensureSharedKey } from '../../services/nuwa/client.ts';
import { GUESTS_PATH } from '../../services/nuwa/contract.ts';
import { DatabaseRecords, deleteTree, purgeDatabase, readKey } from '../../services/rds/client.ts';
import { applicationOf, type Database, keyPath, lockPath, RdsError } from '../../services/rds/contract.ts';
import { type Draft, replacesSource } from '../../services/rds/core/new-database.ts';
import { patroniScopeOf } from '../../services/rds/core/patroni-settings.ts';
import { ROUTER_PORTS } from '../../services/rds/core/service.ts';
import { withHeartbeats } from '../heartbeats.ts';
import { assertNoOtherService } from '../keepers/dayu-service.ts';
import { candidatePorts, listServicePorts } from '../keepers/router-ports.ts';
import { type Holder, releaseRunLock, takeRunLock } from '../run-lock.ts';
import type { RdsServices } from './services.ts';

export function createRecordActivities(services: RdsServices) {
  const { nuwa, pangu } = services;
  const records = new DatabaseRecords(nuwa);
  return {
    /** @returns the record, if there is one. Failures: DatabaseBusy. */
    async lockDatabase({ name, holder }: { name: string; holder: Holder }): Promise<Database | null> {
      const other = await takeRunLock(services, lockPath(name), holder);
      if (other) throw new RdsError('DatabaseBusy', `the workflow ${other.workflowId} is changing ${name}; wait until it has ended`);
      return (await records.find(name)) ?? null;
    },

    unlockDatabase: ({ name, holder }: { name: string; holder: Holder }): Promise<void> => releaseRunLock(services, lockPath(name), holder),

    /** Failures: DatabaseExists, NoRoom. */
    async addDatabase({ draft, id, nodes }: { draft: Draft; id: string; nodes: string[] }): Promise<Database> {
      const found = await records.find(draft.name);
      if (found) return found; // An earlier attempt of this activity created it.
      await assertNoOtherService(services, applicationOf(draft.name), (why) => new RdsError('DatabaseExists', `the database ${why}`));
      const port = await choosePort(services, draft, id);
      if (draft.origin && replacesSource(draft.name, draft.origin)) {
        await deleteTree(nuwa, keyPath(id));
        await nuwa.create(keyPath(id), Buffer.from(await readKey(nuwa, draft.origin.id)), { parents: true });
      } else await ensureSharedKey(nuwa, keyPath(id));
      const database = { ...draft, id, nodes, port, readPort: port + 1, createdAtMs: Date.now() };
      await records.create(database);
      return database;
    },

    changeDatabase: ({ name, change }: { name: string; change: RecordChange<Database> }): Promise<Database> => records.change(name, change),

    /** Deletes Patroni's state for a major version that no instance runs. GUESTS_PATH is Nuwa's subtree for ZooKeeper clients, such as Patroni. */
    forgetDatabaseVersion: (version: Pick<Database, 'id' | 'version'>): Promise<void> =>
      deleteTree(nuwa, `${GUESTS_PATH}/${patroniScopeOf(version)}`),

    /** Deletes the database's routes and record, once its instances have stopped. `keepsBackups` retains the backups for 30 days. */
    async endDatabase({ database, keepsBackups }: { database: Database; keepsBackups: boolean }): Promise<void> {
      await new Routes(nuwa).setPorts(applicationOf(database.name), {});
      if ((await records.find(database.name))?.id === database.id) await records.remove(database, Date.now());
      // If the backup store is unreachable, the record stays in the list of removed databases, and the workers retry later.
      if (!keepsBackups) await withHeartbeats(() => purgeDatabase({ nuwa, pangu }, database).catch(() => {}));
    },
  };
}

/**
 * Chooses two adjacent router ports: `port` and `readPort`. The ports of removed databases stay reserved for a restore. Only this host's ports are
 * probed; routers on other hosts report later if they can't open one.
 */
async function choosePort(services: RdsServices, { port: wanted }: Draft, id: string): Promise<number> {
  const records = new DatabaseRecords(services.nuwa);
  const portsOf = (databases: Database[]) =>
    databases.flatMap(({ name, port, readPort }) => [port, readPort].map((each) => [each, name] as const));
  const used = new Map([...(await listServicePorts(services)), ...portsOf(await records.list())]);
  if (wanted !== undefined) {
    const taken = [wanted, wanted + 1].find((port) => used.has(port));
    if (taken !== undefined) throw new RdsError('NoRoom', `port ${taken} of the router leads to ${used.get(taken)}; choose another --port`);
    return wanted;
  }
  const reserved = new Map(portsOf(await records.removed()));
  const isUsable = async (port: number): Promise<boolean> => !used.has(port) && !reserved.has(port) && (await isPortFree(port));
  for (const port of candidatePorts(id, ROUTER_PORTS)) if ((await isUsable(port)) && (await isUsable(port + 1))) return port;
  throw new RdsError('NoRoom', 'no port of the router is free; choose one with --port');
}
