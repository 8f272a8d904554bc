import { hasCode } from '../../base/errors.ts';
import type { Logger } from '../../base/log.ts';
import { createKuafuClient } from '../../kuafu/client.ts';
import type { KuafuClient, ServiceClient } from '../../kuafu/contract.ts';
import type { Identity } from '../../kuafu/guard-contract.ts';
import { nuwaService } from '../contract.ts';

export type NuwaRpc = ServiceClient<typeof nuwaService>;

/**
 * How long to wait for one server before trying the next. A little more than two election timeouts: a server that waits for a new leader answers
 * by then, and another server would know no more than it does.
 */
export const TRY_TIMEOUT_MS = 2_500;

/**
 * Keepalive interval. A server that waits for its group still answers pings. One that does not is hung, which is noticed within twice this time. By
 * then the other servers have a new leader, if the old one is the problem. A shorter time would mistake pauses of a busy host for a hang.
 */
export const SILENCE_MS = 600;

/**
 * The addresses of the Nuwa servers come from the configuration, so they form a Kuafu service with fixed instances. Kuafu fails over between them
 * and repeats a call, with the same request number, until its deadline. A client stays with one server as long as that answers, to keep
 * connections few, but leaves a server that can no longer write. `onSuspect` is called when a call failed and is retried on another server.
 */
export function connectServers(options: {
  addresses: readonly string[];
  cluster: string;
  identity?: Identity;
  log: Logger;
  onSuspect?: () => void;
}): {
  rpc: NuwaRpc;
  kuafu: KuafuClient;
} {
  const { onSuspect = () => {} } = options;
  const addresses = options.addresses.map((address) => (address.includes('://') ? address : `tcp://${address}`));
  const resolver = { resolve: async () => addresses, suspect: onSuspect };
  const kuafu = createKuafuClient({ resolver, identity: options.identity, log: options.log, silenceMs: SILENCE_MS });
  // Another process may have taken over a server's port; the server then moves to another one. So `Unimplemented` is also a reason to try the next
  // address.
  const service = { pick: 'one', tryTimeoutMs: TRY_TIMEOUT_MS, elsewhere: ['Unwritable', 'Unimplemented'] } as const;
  return { rpc: kuafu.service(nuwaService, `nuwa://${options.cluster}/nuwa/`, service), kuafu };
}

/** Whether the call failed because no server was available, so that it may succeed later. */
export function isOutage(error: unknown): boolean {
  return hasCode(error, 'Unavailable', 'DeadlineExceeded', 'Overloaded');
}

/** Whether the call failed because of missing permissions, so that repeating it is useless. */
export function isRefusal(error: unknown): boolean {
  return hasCode(error, 'PermissionDenied', 'Unauthenticated');
}
