import { childrenOf } from '../dayu/client.ts';
import { GUESTS_PATH, type NuwaClient } from '../nuwa/contract.ts';
import type { PanguClient } from '../pangu/contract.ts';
import { backupStoreOf } from './backup-store.ts';
import { type Database, keyPath } from './contract.ts';
import { DatabaseRecords, deleteTree } from './records.ts';

/** Deletes a removed database's backups, Patroni's state (below GUESTS_PATH) and its key. Its record is deleted last, so this can be retried. */
export async function purgeDatabase({ nuwa, pangu }: { nuwa: NuwaClient; pangu: PanguClient }, database: Database): Promise<void> {
  const store = backupStoreOf(database, pangu);
  const names: string[] = [];
  for await (const { name } of store.list('')) names.push(name);
  for (const name of names) await store.remove(name);
  for (const { path } of await childrenOf(nuwa, GUESTS_PATH))
    if (path.startsWith(`${GUESTS_PATH}/${database.id}-`)) await deleteTree(nuwa, path);
  await deleteTree(nuwa, keyPath(database.id));
  await new DatabaseRecords(nuwa).forget(database);
}
