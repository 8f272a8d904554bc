/**
 * The Nuwa servers of a local cluster and their addresses.
 *
 * The members of a Raft group and their addresses are part of its log (Ongaro, section 4.1). So they are chosen at the first `up`, stored in the
 * cluster's directory and kept. If another program uses the port of a server, the server moves to a new port and tells the group. That works as long
 * as most servers keep their addresses.
 */
import { readFile } from 'node:fs/promises';
import { z } from 'zod';
import { writePrivateFile } from '../directory/private-file.ts';
import { ClusterError } from '../errors.ts';

const port = z.number().int().min(1).max(65_535);
const serversSchema = z.array(z.object({ id: z.string(), port, zookeeperPort: port })).min(1);

export interface NuwaServer {
  id: string;
  port: number;
  zookeeperPort: number;
}

/** Undefined if the cluster was never started. */
export async function readNuwaServers(path: string): Promise<NuwaServer[] | undefined> {
  const text = await readFile(path, 'utf8').catch(() => undefined);
  return text === undefined ? undefined : serversSchema.parse(JSON.parse(text));
}

export function writeNuwaServers(path: string, servers: readonly NuwaServer[]): void {
  writePrivateFile(path, `${JSON.stringify(servers, undefined, 2)}\n`);
}

export interface WantedServers {
  /** The default, three servers, survives the loss of one. */
  count?: number;
  /** Port of the first server; by default a free one. */
  port?: number;
  zookeeperPort?: number;
}

const NUWA_SERVERS_DEFAULT = 3;

/** Returns the wanted port, or a free one. Errors: StartFailed. */
type PortFor = (wanted: number | undefined, what: string) => Promise<number>;

/** Servers for a new group, named `nuwa-1` and so on. */
export async function newNuwaServers(wanted: WantedServers, portFor: PortFor): Promise<NuwaServer[]> {
  const servers: NuwaServer[] = [];
  for (let index = 0; index < (wanted.count ?? NUWA_SERVERS_DEFAULT); index++) {
    const first = index === 0;
    servers.push({
      id: `nuwa-${index + 1}`,
      port: await portFor(first ? wanted.port : undefined, 'Nuwa'),
      zookeeperPort: await portFor(first ? wanted.zookeeperPort : undefined, "Nuwa's ZooKeeper port"),
    });
  }
  return servers;
}

/**
 * Returns the existing servers, with their old ports where possible. Errors: StartFailed if half or more would get new ports, because the group could
 * not learn the new addresses.
 */
export async function reuseNuwaServers(
  known: readonly NuwaServer[],
  wanted: WantedServers,
  portFor: PortFor,
  free: (port: number) => Promise<boolean>,
): Promise<NuwaServer[]> {
  const choosePort = async (port: number, requested: number | undefined, what: string): Promise<number> => {
    if (requested !== undefined && requested !== port) return await portFor(requested, what);
    return (await free(port)) ? port : await portFor(undefined, what);
  };
  const servers: NuwaServer[] = [];
  for (const [index, { id, port, zookeeperPort }] of known.entries()) {
    const requested: WantedServers = index === 0 ? wanted : {};
    servers.push({
      id,
      port: await choosePort(port, requested.port, id),
      zookeeperPort: await choosePort(zookeeperPort, requested.zookeeperPort, `${id}'s ZooKeeper port`),
    });
  }
  const moved = known.filter(({ port }, index) => servers[index]!.port !== port);
  // A single server can always move.
  if (known.length > 1 && moved.length * 2 >= known.length) {
    const where = moved.map(({ id, port }) => `${port} (${id})`).join(', ');
    throw new ClusterError(
      'StartFailed',
      `the ports of most Nuwa servers are in use, and after a move they could not find each other: free the ports ${where}`,
    );
  }
  return servers;
}

/** In the format of FEITIAN_NUWA_MEMBERS. */
export function membersText(servers: readonly NuwaServer[], scheme: 'tcp' | 'tls'): string {
  return servers.map(({ id, port }) => `${id}=${scheme}://127.0.0.1:${port}`).join(',');
}
