import type { Logger } from '../../base/log.ts';
import { KuafuError, type StreamContext } from '../contract.ts';
import { type PortRange, parseEndpoint, targetProblem } from '../core/proxy-route.ts';
import type { Channels, OpenChannel } from './channels.ts';
import { connectDirectly } from './dialer.ts';
import { GoAwayInjector } from './go-away-injector.ts';
import { pipeBothWays } from './side.ts';
import { StreamSide } from './stream-side.ts';

export interface InboundOptions {
  /** Registered names and IP addresses of this host. Other hosts can open channels only to these. */
  own: ReadonlySet<string>;
  ports: readonly PortRange[];
  channels: Channels;
  log: Logger;
}

/**
 * The incoming half of a host's RPC proxy: for another host's proxy, connects to a local process and relays bytes both ways (a channel). When this
 * proxy shuts down, the `injector` inserts a go-away frame into the relayed bytes, which tells the caller to use another connection.
 */
export async function openInboundChannel(
  { address }: { address: string },
  context: StreamContext<void, void>,
  options: InboundOptions,
): Promise<void> {
  const { own, ports, channels, log } = options;
  const endpoint = parseEndpoint(address);
  const problem = typeof endpoint === 'string' ? endpoint : targetProblem(endpoint, own, ports);
  if (typeof endpoint === 'string' || problem !== undefined) {
    log.warn({ address, reason: problem, caller: context.caller.name }, 'proxy.open.refused');
    throw new KuafuError('PermissionDenied', `the proxy does not open ${address}: ${problem}`, { details: { target: true } });
  }
  const target = await connectDirectly(endpoint, context.signal);
  try {
    await context.send(undefined); // an empty message confirms that the target was reached
    await new Promise<void>((resolve, reject) => {
      const side = new StreamSide({
        messages: context.incoming,
        send: (chunk) => context.send(undefined, chunk),
        end: resolve,
        break: (reason) => reject(new KuafuError('Unavailable', `${address}: ${reason}`)),
      });
      const injector = new GoAwayInjector(side, { encrypted: endpoint.scheme === 'tls' });
      const channel: OpenChannel = { cut: (reason) => side.break(reason) };
      channels.add(channel);
      target.closed.then(() => {
        channels.delete(channel);
        resolve();
      });
      pipeBothWays(injector, target);
      channels.reached(channel, injector);
    });
    target.end();
  } catch (error) {
    target.break();
    throw error;
  }
}
