import { ignoreCodes } from '../../base/errors.ts';
import type { NuwaClient } from '../../nuwa/contract.ts';
import { NODES_PATH } from '../contract.ts';

/** Records in Nuwa that this node is leaving the cluster for good, so that its absence causes no alert. */
export async function recordLeaving(nuwa: NuwaClient, { id, rack }: { id: string; rack: string }): Promise<void> {
  // The node's entry may already be removed.
  await nuwa.set(`${NODES_PATH}/${id}`, Buffer.from(JSON.stringify({ rack, leaving: true }))).catch(ignoreCodes('NoNode'));
}

/** Records in Nuwa that this node belongs to the cluster, so that an alert can fire when it is down. */
export async function recordMembership(nuwa: NuwaClient, { id, rack }: { id: string; rack: string }): Promise<void> {
  const path = `${NODES_PATH}/${id}`;
  const value = Buffer.from(JSON.stringify({ rack }));
  const isNew = await nuwa.create(path, value, { parents: true }).then(() => true, ignoreCodes('NodeExists'));
  if (!isNew) await nuwa.set(path, value);
}
