import { once } from 'node:events';
import { connect } from 'node:net';
import { messageOf } from '../../base/errors.ts';
import { checkChains, firewallProblem } from '../../sandbox/client.ts';
import type { Path } from '../core/bypass.ts';
import type { Instance } from '../core/services.ts';
import { CONNECT_MS_MAX } from '../pools.ts';
import { bypassChains } from './rules.ts';
import { assertCanAbort } from './sockets.ts';

/** Why connections can't bypass the router on this host, if so. */
export async function bypassProblem(): Promise<string | undefined> {
  const sample = bypassChains(['127.0.0.1'], [{ port: 1, to: { source: '192.0.2.1', host: '192.0.2.2', port: 1 }, state: 'open' }]);
  return (await firewallProblem()) ?? (await Promise.all([checkChains(sample), assertCanAbort()]).then(() => undefined, messageOf));
}

/** Undefined unless the instance accepts a connection over IPv4. Postgres does not log a connection that sends nothing. */
export async function findPath({ host, port }: Instance): Promise<Path | undefined> {
  const socket = connect({ host, port }).on('error', () => {});
  try {
    await once(socket, 'connect', { signal: AbortSignal.timeout(CONNECT_MS_MAX) });
    return socket.remoteFamily === 'IPv4' ? { source: socket.localAddress!, host: socket.remoteAddress!, port } : undefined;
  } catch {
    return undefined;
  } finally {
    socket.destroy();
  }
}
