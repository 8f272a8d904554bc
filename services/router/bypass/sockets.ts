/** Ends other processes' connections, with `ss` of iproute2. No firewall rule can wake a client that waits for the answer of a frozen host. */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { promisify } from 'node:util';

/** The kernel limits the size of a filter. */
const SOCKETS_PER_FILTER = 100;

/** The two ends of a socket, each `host:port` as `ss` prints it. */
interface Ends {
  local: string;
  peer: string;
}

async function ss(filter: string, ...flags: string[]): Promise<Ends[]> {
  const options = { env: { PATH: `${process.env.PATH}:/usr/sbin:/sbin` }, timeout: 60_000, maxBuffer: 64 * 1_048_576 };
  const { stdout } = await promisify(execFile)('ss', ['-Htn', ...flags, 'state', 'connected', 'exclude', 'time-wait', filter], options);
  return [...stdout.matchAll(/(\S+:\d+) +(\S+:\d+)/g)].map(([, local, peer]) => ({ local: local!, peer: peer! }));
}

async function abort(sockets: readonly Ends[]): Promise<void> {
  for (let at = 0; at < sockets.length; at += SOCKETS_PER_FILTER) {
    const filters = sockets.slice(at, at + SOCKETS_PER_FILTER).map(({ local, peer }) => `( src ${local} and dst ${peer} )`);
    await ss(filters.join(' or '), '--kill');
  }
}

/** Java connects to IPv4 addresses with IPv6 sockets. */
const unmapped = (address: string): string => address.replace(/^\[::ffff:([\d.]+)\]/, '$1');

/** Aborts the connections to these local addresses whose other end is not there. Those that the router has accepted continue. */
export async function abortBypassed(hosts: readonly string[], ports: readonly number[]): Promise<void> {
  if (ports.length === 0) return;
  const addresses = new Set(hosts.flatMap((host) => ports.map((port) => `${host}:${port}`)));
  const list = (side: string): Promise<Ends[]> => ss(ports.map((port) => `${side} = :${port}`).join(' or '));
  // Clients first, so that a connection that begins between the two lists is not taken for a bypassed one.
  const clients = (await list('dport')).filter(({ peer }) => addresses.has(unmapped(peer)));
  if (clients.length === 0) return;
  const accepted = new Set((await list('sport')).map(({ local, peer }) => `${unmapped(peer)} ${unmapped(local)}`));
  await abort(clients.filter(({ local, peer }) => !accepted.has(`${unmapped(local)} ${unmapped(peer)}`)));
}

/** Tries it on a connection of its own, because `ss` reports success also where the kernel can't do it. */
export async function assertCanAbort(): Promise<void> {
  const server = createServer((socket) => socket.on('error', () => {}).resume()).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const client = connect(port, '127.0.0.1').on('error', () => {});
  try {
    await once(client, 'connect');
    const own = `src 127.0.0.1:${client.localPort} and dst 127.0.0.1:${port}`;
    const found = await ss(own);
    await abort(found);
    if (found.length === 0 || (await ss(own)).length > 0) throw new Error('"ss --kill" has no effect (it needs CONFIG_INET_DIAG_DESTROY)');
  } finally {
    client.destroy();
    server.close();
  }
}
