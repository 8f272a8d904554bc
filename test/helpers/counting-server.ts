import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { onTestFinished } from 'vitest';

/** A loopback server for one test, which counts its concurrent connections. It greets each client, and keeps it until `dismiss`. */
export async function startCountingServer() {
  const sockets = new Set<Socket>();
  let [peak, total] = [0, 0];
  const server = createServer((socket) => {
    // A client counts once it has answered. A stalled test process could otherwise see a new connection before the end of an earlier one.
    socket.write('hello\n');
    socket.once('data', () => {
      peak = Math.max(peak, sockets.add(socket).size);
      total++;
    });
    for (const event of ['end', 'error']) socket.on(event, () => sockets.delete(socket));
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const dismiss = (): void => {
    for (const socket of sockets) socket.write('bye\n');
  };
  onTestFinished(() => {
    dismiss();
    server.close();
  });
  const { port } = server.address() as AddressInfo;
  return {
    port,
    /** A client that ignores SIGTERM. */
    command: ['bash', '-c', `trap '' TERM; exec 3<>/dev/tcp/127.0.0.1/${port}; read <&3; echo >&3; read <&3`],
    open: () => sockets.size,
    peak: () => peak,
    total: () => total,
    dismiss,
  };
}
