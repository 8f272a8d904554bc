import { KuafuError } from '../contract.ts';
import { parseAddress } from '../core/address.ts';
import type { TlsMaterial } from '../tls-contract.ts';
import type { Transport } from '../transport.ts';
import { processNetwork } from './memory.ts';
import { tcpTransport } from './tcp.ts';
import { tlsTransport } from './tls.ts';
import { unixTransport } from './unix.ts';

export interface Transports {
  tcp?: Transport;
  tls?: Transport;
  unix?: Transport;
  mem?: Transport;
}

/** Sets the host's certificates, for all clients and servers of this process that have none of their own. Undefined removes them. */
export function useHostTls(tls: TlsMaterial | undefined): void {
  hostMaterial = tls;
  DEFAULTS.tls = tls && tlsTransport(tls);
}

let hostMaterial: TlsMaterial | undefined;

export function hostTls(): TlsMaterial | undefined {
  return hostMaterial;
}

const DEFAULTS: Transports = { tcp: tcpTransport, unix: unixTransport, mem: processNetwork.transport() };

/** The transports of one client or server: the given ones, plus TLS from its certificates. Anonymous peers have no certificate. */
export function transportsWith(tls: TlsMaterial | undefined, transports: Transports = {}, allowsAnonymous = false): Transports {
  const material = tls ?? hostMaterial;
  if (allowsAnonymous && material && !transports.tls) return { ...transports, tls: tlsTransport(material, { allowsAnonymous }) };
  return tls && !transports.tls ? { ...transports, tls: tlsTransport(tls) } : transports;
}

export function transportOf(address: string, transports: Transports = {}): Transport {
  const { scheme } = parseAddress(address);
  if (scheme === 'nuwa') throw new KuafuError('InvalidRequest', `${address} must be resolved before it can be connected to`);
  const transport = transports[scheme] ?? DEFAULTS[scheme];
  if (!transport) throw new KuafuError('InvalidRequest', `${address} needs certificates, but none are configured`);
  return transport;
}
