/** Service discovery for bridges, which link each host to the guests' network. Bridges find each other, and a keeper finds its host's bridge. */
import { readlink } from 'node:fs/promises';
import { readBootId } from '../../base/boot-id.ts';
import type { Logger } from '../../base/log.ts';
import { followService } from '../../nuwa/client.ts';
import type { NuwaClient } from '../../nuwa/contract.ts';

export const BRIDGE_SERVICE = 'ecs-bridge';

export interface BridgeEntry {
  host: string;
  /** The `hostIdentity` of the bridge's host. It tells a keeper whether it runs on that host. */
  computer: string;
  /** Pid of the init process of the bridge's sandbox. */
  sandbox: number;
}

/** A string that is equal for processes that share a kernel, a network namespace and a pid namespace. */
export async function hostIdentity(): Promise<string> {
  const namespaces = ['net', 'pid'].map((space) => readlink(`/proc/self/ns/${space}`));
  return [readBootId(), ...(await Promise.all(namespaces))].join(' ');
}

/** Calls `take` with all running bridges whenever the list changes. */
export function followBridges(
  nuwa: NuwaClient,
  { signal, log, take }: { signal: AbortSignal; log: Logger; take(bridges: readonly BridgeEntry[]): void },
): Promise<{ ended: Promise<void> }> {
  const bridges = new Map<string, BridgeEntry>();
  return followService(nuwa, BRIDGE_SERVICE, {
    ...{ signal, log },
    up({ instance: host, attributes }) {
      bridges.set(host, { host, computer: String(attributes.computer), sandbox: Number(attributes.sandbox) });
      take([...bridges.values()]);
    },
    down(host) {
      bridges.delete(host);
      take([...bridges.values()]);
    },
  });
}
