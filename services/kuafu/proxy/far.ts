import type { Logger } from '../../base/log.ts';
import { KuafuError, type StreamContext } from '../contract.ts';
import { type PortRange, parsePlace, targetProblem } from '../core/proxy-route.ts';
import type { Channels, OpenChannel } from './channels.ts';
import { Farewell } from './farewell.ts';
import { connectDirectly } from './reach.ts';
import { join } from './side.ts';
import { StreamSide } from './stream-side.ts';

export interface FarOptions {
  /** Registered names and IP addresses of this host. Other hosts can open channels only to these. */
  own: ReadonlySet<string>;
  ports: readonly PortRange[];
  channels: Channels;
  log: Logger;
}

/** Handles a request from another proxy: opens a channel to a process on this host. */
export async function open({ address }: { address: string }, context: StreamContext<void, void>, options: FarOptions): Promise<void> {
  const { own, ports, channels, log } = options;
  const place = parsePlace(address);
  const problem = typeof place === 'string' ? place : targetProblem(place, own, ports);
  if (typeof place === 'string' || problem !== undefined) {
    log.warn({ address, reason: problem, caller: context.caller.name }, 'proxy.open.refused');
    throw new KuafuError('PermissionDenied', `the proxy does not open ${address}: ${problem}`, { details: { target: true } });
  }
  const target = await connectDirectly(place, context.signal);
  try {
    await context.send(undefined); // an empty message confirms that the target was reached
    await new Promise<void>((resolve, reject) => {
      const way = new StreamSide({
        messages: context.incoming,
        send: (chunk) => context.send(undefined, chunk),
        end: resolve,
        break: (reason) => reject(new KuafuError('Unavailable', `${address}: ${reason}`)),
      });
      const farewell = new Farewell(way, { encrypted: place.scheme === 'tls' });
      const channel: OpenChannel = { cut: (reason) => way.break(reason) };
      channels.add(channel);
      target.closed.then(() => {
        channels.delete(channel);
        resolve();
      });
      join(farewell, target);
      channels.reached(channel, farewell);
    });
    target.end();
  } catch (error) {
    target.break();
    throw error;
  }
}
