import { ensureNode, keepFollowing } from '../../../nuwa/client.ts';
import { type SlotHolder, storedLeases } from '../../slots-contract.ts';
import type { FuxiMaster } from '../master.ts';
import type { WatchSettingsOptions } from './watch-settings.ts';

/** Keeps the pool in step with the nodes' leases on slots. Resolves when it has the present ones, and continues until `signal` aborts. */
export async function watchLeases(master: FuxiMaster, { nuwa, log, signal }: WatchSettingsOptions): Promise<{ ended: Promise<void> }> {
  await ensureNode(nuwa, storedLeases.path);
  return keepFollowing(nuwa, storedLeases.path, {
    signal,
    log,
    onUpdate(update) {
      const changes = new Map<string, SlotHolder | undefined>();
      if (update.kind === 'snapshot') {
        for (const path of master.pool.slots.leases.keys()) changes.set(path, undefined);
        for (const node of update.nodes) changes.set(node.path, storedLeases.read(node)?.[1]);
      } else {
        const { kind, path, value } = update.event;
        if (kind === 'deleted') changes.set(path, undefined);
        if (kind === 'created') changes.set(path, storedLeases.read({ path, value: value! })?.[1]);
      }
      if (changes.size > 0) master.handle({ kind: 'leases', changes: [...changes] });
    },
  });
}
