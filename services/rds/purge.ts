import { childrenOf } from '../dayu/client.ts';
import { GUESTS_PATH, type NuwaClient } from '../nuwa/contract.ts';
import type { PanguClient } from '../pangu/contract.ts';
import { storeOf } from './backup-store.ts';
import { type Database, keyPath } from './contract.ts';
import { deleteTree, Records } from './records.ts';

/** Deletes the backups and remaining state of a removed database. The record is deleted last, so that this can be retried. */
export async function purgeDatabase({ nuwa, pangu }: { nuwa: NuwaClient; pangu: PanguClient }, database: Database): Promise<void> {
  const store = storeOf(database, pangu);
  const names: string[] = [];
  for await (const { name } of store.list('')) names.push(name);
  for (const name of names) await store.remove(name);
  for (const { path } of await childrenOf(nuwa, GUESTS_PATH))
    if (path.startsWith(`${GUESTS_PATH}/${database.id}-`)) await deleteTree(nuwa, path);
  await deleteTree(nuwa, keyPath(database.id));
  await new Records(nuwa).forget(database);
}
