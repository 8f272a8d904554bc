import type { Socket } from 'node:net';
import { connect as connectSocket, createServer, type TLSSocket } from 'node:tls';
import { reachableHost } from '../../base/reachable-host.ts';
import { formatAddress, parseAddressAs } from '../core/address.ts';
import type { TlsMaterial } from '../tls-contract.ts';
import type { Channel, Transport } from '../transport.ts';
import { FrameReader, redirectReads } from './frame-reader.ts';
import { refusePeer } from './refuse.ts';
import { SocketChannel } from './socket-channel.ts';
import { connectChannel, KEEP_ALIVE, portOf, startListening } from './sockets.ts';

/**
 * TLS 1.3 only, with certificates of the cluster's authority on both sides.
 *
 * Node could close the connection itself if a certificate is invalid, but then the peer would never learn why. So the handshake is completed, the
 * certificate is checked before any frame is read or sent, and a refused peer gets the reason in a go-away.
 *
 * One server of a cluster issues certificates to hosts that have none yet (option `allowsAnonymous`). It accepts peers without a certificate, but not
 * with an invalid one. Since they lack the authority's certificate too, it sends its whole chain.
 *
 * Data is read directly into attachments, as with TCP, on both sides (frame-reader.ts): receiving 1 GB takes 0.7 s of CPU time, compared with 1.0 s
 * for a node:tls socket with `data` events.
 */
const VERSIONS = { minVersion: 'TLSv1.3', maxVersion: 'TLSv1.3' } as const;
/** TLS channel binding (RFC 9266): a value that only the two ends of a connection know. */
const BINDING = { label: 'EXPORTER-Channel-Binding', bytes: 32 };
/** A peer must complete its handshake within this time. */
const HANDSHAKE_TIMEOUT_MS = 5_000;

/** Maximum number of certificates to read from a peer's chain: more than the chain of any cluster has. */
const CHAIN_MAX = 4;

export function tlsTransport(material: TlsMaterial, { allowsAnonymous = false }: { allowsAnonymous?: boolean } = {}): Transport {
  const serverOptions = (): ReturnType<TlsMaterial['serverOptions']> => {
    const options = material.serverOptions();
    return allowsAnonymous ? { ...options, cert: [options.cert ?? [], options.ca ?? []].flat().join('\n') } : options;
  };
  return {
    connect: (address, signal) => secureChannel(material, address, signal),

    async listen(address, onChannel, onRefused = () => {}) {
      const { host, port } = parseAddressAs('tls', address);
      const server = createServer({
        ...serverOptions(),
        ...VERSIONS,
        requestCert: true,
        rejectUnauthorized: false,
        handshakeTimeout: HANDSHAKE_TIMEOUT_MS,
        noDelay: true,
        ...KEEP_ALIVE,
      });
      server.on('secureConnection', (socket) => {
        const reader = new FrameReader();
        const peer = peerOf(socket);
        const problem = allowsAnonymous && !hasPeerCertificate(socket) ? undefined : certificateProblem(socket);
        const channel = new SocketChannel(socket, reader, peer, { pauses: true, binding: bindingOf(socket) });
        if (problem === undefined) {
          redirectReads(socket, reader);
          onChannel(channel);
        } else {
          refusePeer(channel, `your certificate ${problem}`);
          onRefused(peer, `the peer's certificate ${problem}`);
        }
      });
      server.on('tlsClientError', (error, socket) => onRefused(peerOf(socket), error.message));
      const stopListening = material.onRenewed(() => server.setSecureContext({ ...serverOptions(), ...VERSIONS }));
      return startListening(
        address,
        server,
        { host, port },
        () => formatAddress('tls', reachableHost(host), portOf(server)),
        async () => stopListening(),
      );
    },
  };
}

/** Connects to `address` with TLS. `existingSocket`: a connection to that address, such as one through a proxy. */
export function secureChannel(material: TlsMaterial, address: string, signal: AbortSignal, existingSocket?: Socket): Promise<Channel> {
  const { host, port } = parseAddressAs('tls', address);
  const reader = new FrameReader();
  return connectChannel(
    address,
    signal,
    'secureConnect',
    () => {
      const { onread } = reader;
      const options = { ...material.clientOptions(host), host, port, ...VERSIONS, rejectUnauthorized: false };
      if (existingSocket) return connectSocket({ ...options, socket: existingSocket });
      // Node's types lack `onread` for TLS sockets, but it works.
      return connectSocket({ ...options, onread } as typeof options)
        .setNoDelay(true)
        .setKeepAlive(KEEP_ALIVE.keepAlive, KEEP_ALIVE.keepAliveInitialDelay);
    },
    (connected) => {
      const socket = connected as TLSSocket;
      const problem = material.verifyChain ? material.verifyChain(chainOf(socket)) : certificateProblem(socket);
      const channel = new SocketChannel(socket, reader, address, { pauses: false, binding: bindingOf(socket) });
      if (problem === undefined) {
        if (existingSocket) redirectReads(socket, reader);
        return channel;
      }
      refusePeer(channel, `your certificate ${problem}`);
      throw new Error(`the peer's certificate ${problem}`);
    },
  );
}

function bindingOf(socket: TLSSocket): Buffer {
  return socket.exportKeyingMaterial(BINDING.bytes, BINDING.label, Buffer.alloc(0));
}

function peerOf({ remoteAddress = 'unknown', remotePort = 0 }: TLSSocket): string {
  return formatAddress('tls', remoteAddress, remotePort);
}

/** Returns the problem with the peer's certificate, or undefined. Only certificates of the cluster's authority are accepted. */
function certificateProblem(socket: TLSSocket): string | undefined {
  if (socket.authorized) return undefined;
  if (!hasPeerCertificate(socket)) return 'is missing';
  const code = String(socket.authorizationError);
  return PROBLEMS[code] ?? `was refused: ${code}`;
}

const hasPeerCertificate = (socket: TLSSocket): boolean => Object.keys(socket.getPeerCertificate()).length > 0;

/** The certificates that the peer sent, starting with its own. */
function chainOf(socket: TLSSocket): Uint8Array[] {
  const chain: Buffer[] = [];
  for (let next = socket.getPeerX509Certificate(); next && chain.length < CHAIN_MAX; next = next.issuerCertificate) {
    if (chain.at(-1)?.equals(next.raw)) break;
    chain.push(next.raw);
  }
  return chain;
}

/** Descriptions of the certificate error codes of OpenSSL and Node. */
const PROBLEMS: Readonly<Record<string, string>> = {
  CERT_HAS_EXPIRED: 'has expired',
  CERT_NOT_YET_VALID: 'is not valid yet',
  CERT_REVOKED: 'was revoked',
  DEPTH_ZERO_SELF_SIGNED_CERT: 'is signed by itself',
  ERR_TLS_CERT_ALTNAME_INVALID: 'does not contain the name that was called',
  SELF_SIGNED_CERT_IN_CHAIN: 'is of another authority',
  UNABLE_TO_GET_ISSUER_CERT: 'is of another authority',
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: 'is of another authority',
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: 'is of another authority',
};
