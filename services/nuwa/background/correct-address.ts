import type { Clock } from '../../base/clock.ts';
import { messageOf } from '../../base/errors.ts';
import type { Logger } from '../../base/log.ts';
import { pause } from '../../base/pause.ts';
import { createKuafuClient } from '../../kuafu/client.ts';
import type { Identity } from '../../kuafu/guard-contract.ts';
import { nuwaService } from '../contract.ts';
import type { Group } from '../group/group.ts';

const EVERY_MS = 500;
const TIMEOUT_MS = 2_000;

/** Runs at a Nuwa server's start. If its address differs from the one in its Raft group's configuration, keeps asking the leader to correct that. */
export async function correctAddress(options: {
  group: Group;
  address: string;
  clock: Clock;
  identity?: Identity;
  log: Logger;
  signal: AbortSignal;
}): Promise<void> {
  const { group, address, clock, log, signal } = options;
  const kuafu = createKuafuClient({ identity: options.identity, log });
  const move = { kind: 'move', id: group.id, address } as const;
  try {
    while (!signal.aborted) {
      const self = group.config.members.find(({ id }) => id === group.id);
      const { leader } = group;
      // A server that is not yet in a group gets its address when it is added.
      if (self && self.address === address) return;
      if (self && leader !== undefined) {
        try {
          if (leader === group.id) await group.changeMembers(move);
          else await kuafu.service(nuwaService, group.addressOf(leader)!).changeMembers(move, { timeoutMs: TIMEOUT_MS, signal });
          log.info({ from: self.address, to: address }, 'nuwa.address.moved');
          return;
        } catch (error) {
          log.debug({ problem: messageOf(error) }, 'nuwa.address.move-failed');
        }
      }
      await pause(EVERY_MS, signal, { clock });
    }
  } finally {
    await kuafu.close();
  }
}
