import { connect as connectSocket, createServer } from 'node:net';
import { reachableHost } from '../../base/reachable-host.ts';
import { formatAddress, parseAddressAs } from '../core/address.ts';
import type { Transport } from '../transport.ts';
import { adoptAcceptedSocket, FrameReader } from './frame-reader.ts';
import { SocketChannel } from './socket-channel.ts';
import { connectChannel, KEEP_ALIVE, portOf, startListening } from './sockets.ts';

/** Kuafu's transport for `tcp://` addresses. With `pauses`, a server stops reading from a peer that does not read its replies; a client never does. */
export const tcpTransport: Transport = {
  async connect(address, signal) {
    const { host, port } = parseAddressAs('tcp', address);
    const reader = new FrameReader();
    return connectChannel(
      address,
      signal,
      'connect',
      () => connectSocket({ host, port, noDelay: true, ...KEEP_ALIVE, onread: reader.onread }),
      (socket) => new SocketChannel(socket, reader, address, { pauses: false }),
    );
  },

  async listen(address, onChannel) {
    const { host, port } = parseAddressAs('tcp', address);
    const server = createServer({ noDelay: true, ...KEEP_ALIVE, pauseOnConnect: true }, (accepted) => {
      const reader = new FrameReader();
      const socket = adoptAcceptedSocket(accepted, reader);
      const peer = formatAddress('tcp', socket.remoteAddress ?? 'unknown', socket.remotePort ?? 0);
      onChannel(new SocketChannel(socket, reader, peer, { pauses: true }));
    });
    return startListening(address, server, { host, port }, () => formatAddress('tcp', reachableHost(host), portOf(server)));
  },
};
