import { connect as connectSocket, type Socket } from 'node:net';
import { hostname, networkInterfaces } from 'node:os';
import { type Clock, systemClock } from '../../base/clock.ts';
import { messageOf } from '../../base/errors.ts';
import { type Logger, silentLogger } from '../../base/log.ts';
import { encodeBody } from '../codec.ts';
import { KuafuError } from '../contract.ts';
import { parseAddressAs } from '../core/address.ts';
import { FRAME_KINDS } from '../core/frame.ts';
import { openingOf } from '../core/proxy-opening.ts';
import { normalizeHost } from '../core/proxy-route.ts';
import type { TlsMaterial } from '../tls-contract.ts';
import type { Channel, Transport } from '../transport.ts';
import { FrameReader, redirectReads } from './frame-reader.ts';
import { hostTls, type Transports, transportsWith } from './index.ts';
import { Outbox } from './outbox.ts';
import { ProxyAbsent, ProxyWatch } from './proxy-watch.ts';
import { SocketChannel } from './socket-channel.ts';
import { tcpTransport } from './tcp.ts';
import { secureChannel } from './tls.ts';

let proxyOfProcess = 'none';

/** Sets the default proxy for clients that are created from now on. Call it at the start of a process, before its roles. */
export function useProxy(address: string): void {
  proxyOfProcess = address;
}

/** The transports of one client: those in `transports`, and for the remaining schemes ones that go through `proxy`, if it is set. */
export function transportsThrough(
  proxy: string = proxyOfProcess,
  { tls, transports, log, clock }: { tls?: TlsMaterial; transports?: Transports; log?: Logger; clock?: Clock },
): Transports {
  return proxy === 'none' ? transportsWith(tls, transports) : { ...proxiedTransports(proxy, { tls, log, clock }), ...transports };
}

/**
 * Transports that reach other hosts through this host's proxy (docs/design/kuafu.md). The process names its target in a first frame and then talks to
 * that target end to end, including TLS. Processes on this host are connected directly, and so is everything while the proxy is down or hung
 * (proxy-watch.ts).
 */
function proxiedTransports(proxy: string, options: { tls?: TlsMaterial; log?: Logger; clock?: Clock } = {}): Transports {
  const { tls, log = silentLogger, clock = systemClock } = options;
  const { path } = parseAddressAs('unix', proxy);
  const watch = new ProxyWatch(path, encodeOpeningFrame(''), { clock, log });

  const tcpViaProxy: Transport = {
    async connect(address, signal) {
      if (isLocalHost(parseAddressAs('tcp', address).host)) return tcpTransport.connect(address, signal);
      const direct = (stopSignal: AbortSignal): Promise<Channel> => tcpTransport.connect(address, stopSignal);
      return watch.connect(
        { through: (stopSignal) => plainChannel(path, address, `${address} through ${proxy}`, stopSignal), direct },
        signal,
      );
    },
    listen: noListening,
  };
  const tlsViaProxy: Transport = {
    async connect(address, signal) {
      const { host } = parseAddressAs('tls', address);
      const material = tls ?? hostTls();
      if (!material) throw new KuafuError('InvalidRequest', `${address} needs certificates, but none are configured`);
      const direct = (stopSignal: AbortSignal): Promise<Channel> => secureChannel(material, address, stopSignal);
      if (isLocalHost(host)) return direct(signal);
      const through = async (stopSignal: AbortSignal): Promise<Channel> =>
        secureChannel(material, address, stopSignal, await openSocket(path, address, stopSignal));
      return watch.connect({ through, direct }, signal);
    },
    listen: noListening,
  };
  return { tcp: tcpViaProxy, tls: tlsViaProxy };
}

/** The first frame to a proxy, which names the target. For an invalid address, the proxy answers at once that there is no such target. */
function encodeOpeningFrame(address: string): Buffer {
  const outbox = new Outbox();
  outbox.push({ kind: FRAME_KINDS.hello, id: 0, body: encodeBody(openingOf(address)) });
  return Buffer.concat(outbox.take());
}

/** Opens a channel without TLS through the proxy. Resolves when the first bytes arrive, or when it closes; its owner then gets the reason. */
async function plainChannel(path: string, address: string, peer: string, signal: AbortSignal): Promise<Channel> {
  const socket = await openSocket(path, address, signal);
  const reader = new FrameReader();
  const channel = new SocketChannel(socket, reader, peer, { pauses: false });
  await new Promise<void>((resolve, reject) => {
    const abort = (): void => {
      socket.destroy();
      reject(new KuafuError('Unavailable', `no connection to ${peer}: ${messageOf(signal.reason)}`, { cause: signal.reason }));
    };
    signal.addEventListener('abort', abort);
    const onReadable = (): void => {
      signal.removeEventListener('abort', abort);
      resolve();
    };
    socket.once('readable', onReadable);
    socket.once('close', onReadable);
    if (signal.aborted) abort();
  });
  redirectReads(socket, reader);
  return channel;
}

/** Returns a socket to the proxy, over which the first frame was sent. Rejects with ProxyAbsent. */
function openSocket(path: string, address: string, signal: AbortSignal): Promise<Socket> {
  return new Promise((resolve, reject) => {
    const absent = (error: unknown): void => reject(signal.aborted ? error : new ProxyAbsent(messageOf(error)));
    const socket = connectSocket({ path, signal });
    socket.once('error', absent);
    socket.once('connect', () => {
      socket.write(encodeOpeningFrame(address), () => {
        socket.off('error', absent);
        resolve(socket);
      });
    });
  });
}

/** Whether `text` is a name or IP address of this host. Determined again for each connection, because addresses can change. */
function isLocalHost(text: string): boolean {
  const host = normalizeHost(text);
  if (host === 'localhost' || host === normalizeHost(hostname())) return true;
  return Object.values(networkInterfaces()).some((addresses) => addresses?.some(({ address }) => address === host));
}

const noListening: Transport['listen'] = () => Promise.reject(new KuafuError('InvalidRequest', 'a client does not listen'));
