import { hasCode } from '../../base/errors.ts';
import type { Logger } from '../../base/log.ts';
import { createKuafuClient } from '../../kuafu/client.ts';
import type { KuafuClient, ServiceClient } from '../../kuafu/contract.ts';
import type { Identity } from '../../kuafu/guard-contract.ts';
import { nuwaService } from '../contract.ts';
import { currentServers } from './server-list.ts';

export type NuwaRpc = ServiceClient<typeof nuwaService>;

/** How long to wait for one server before trying the next: just over two election timeouts, by when it has learned of any new leader. */
export const TRY_TIMEOUT_MS = 2_500;

/**
 * Keepalive interval. A server that only waits for its Raft group still answers pings; a hung one is noticed within twice this time, by when the
 * others have replaced a hung leader. A shorter time would mistake pauses of a busy host for a hang.
 */
export const SILENCE_MS = 600;

/**
 * With TLS, a new connection costs a server milliseconds. If all clients of a busy server closed theirs after SILENCE_MS, their handshakes would keep
 * it busy for good. Calls still move to another server after their own timeout.
 */
const TLS_SILENCE_MS = 2_500;

/**
 * Creates the RPC client for a group of Nuwa servers. Kuafu fails over between them and repeats a call, with the same request number, until its
 * deadline. A client stays with one server while that server answers and can write, to keep connections few. `onSuspect` is called when a call failed
 * and is retried on another server.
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
  const withScheme = (address: string): string => (address.includes('://') ? address : `tcp://${address}`);
  const resolver = { resolve: async () => currentServers(options.addresses).map(withScheme), suspect: onSuspect };
  const silenceMs = options.addresses.some((address) => address.startsWith('tls://')) ? TLS_SILENCE_MS : SILENCE_MS;
  const kuafu = createKuafuClient({ resolver, identity: options.identity, log: options.log, silenceMs });
  // Codes in `elsewhere` move on to the next address. `Unimplemented` does, because another process may have taken the port of a server that moved.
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
