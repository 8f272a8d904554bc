/** The checks of `init` and `join`. They change nothing, and report everything that is missing at once. */
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { realpath, statfs } from 'node:fs/promises';
import { createServer } from 'node:net';
import { networkInterfaces } from 'node:os';
import { dirname } from 'node:path';
import { INTERNAL_PORTS, PORTS } from '../../services/hosts/contract.ts';
import { firewallProblem, sandboxProblem } from '../../services/sandbox/client.ts';
import { formatBytes } from '../terminal/units.ts';

/** For the programs, the database's WAL and the logs, before any user's data. */
const FREE_BYTES_MIN = 4 * 2 ** 30;
const TMPFS_MAGIC = 0x0102_1994;

export interface Candidate {
  dir: string;
  disks: readonly string[];
  address: string;
  needsSystemd: boolean;
}

export async function hostProblems({ dir, disks, address, needsSystemd }: Candidate): Promise<string[]> {
  if (process.platform !== 'linux') return ['a host needs Linux; "feitian up" runs a local cluster here'];
  if (process.getuid!() !== 0) return ['run this as root, which the sandbox and the firewall need'];
  const noSandbox = await sandboxProblem([await nearestExisting(dirname(dir)), process.execPath]);
  const noFirewall = await firewallProblem();
  const problems = [
    needsSystemd && !existsSync('/run/systemd/system') && 'systemd does not run here; add --foreground',
    !ownAddresses().includes(address) &&
      `${address} is not an address of this host that others can reach; it has ${ownAddresses().join(', ') || 'none'}`,
    noSandbox && `programs cannot be sandboxed, because ${noSandbox}`,
    noFirewall && `the firewall cannot be set up, because ${noFirewall}`,
    ...(await portProblems()),
    ...(await Promise.all([dir, ...disks].map(diskProblem))),
  ];
  return problems.filter((problem) => typeof problem === 'string');
}

export const ownAddresses = (): string[] =>
  Object.values(networkInterfaces()).flatMap((all = []) =>
    all.filter((each) => each.family === 'IPv4' && !each.internal).map((each) => each.address),
  );

/** The address from which this host reaches another. Connecting a UDP socket sends nothing. */
export async function addressToward(other: string): Promise<string> {
  const socket = createSocket('udp4');
  try {
    socket.connect(PORTS.agent, other);
    await once(socket, 'connect');
    return socket.address().address;
  } catch (cause) {
    throw new Error(`this host has no route to ${other}`, { cause });
  } finally {
    socket.close();
  }
}

/** Checks those of the control roles too, since any host may get them. */
async function portProblems(): Promise<string[]> {
  const ports = new Set([...Object.values(PORTS), ...Array.from({ length: INTERNAL_PORTS.count }, (_, i) => INTERNAL_PORTS.first + i)]);
  const problems: string[] = [];
  for (const port of ports) {
    const server = createServer().listen(port, '0.0.0.0');
    await once(server, 'listening').then(
      () => once(server.close(), 'close'),
      () => problems.push(`port ${port} is in use; "ss -ltnp sport = :${port}" shows by what`),
    );
  }
  return problems;
}

async function diskProblem(directory: string): Promise<string | undefined> {
  const { type, bavail, bsize } = await statfs(await nearestExisting(directory));
  if (type === TMPFS_MAGIC) return `${directory} is in memory (tmpfs), so a reboot would empty it; choose a directory on a disk`;
  if (bavail * bsize < FREE_BYTES_MIN)
    return `${directory} has ${formatBytes(bavail * bsize)} free, and needs ${formatBytes(FREE_BYTES_MIN)}`;
  return undefined;
}

const nearestExisting = (path: string): Promise<string> => realpath(path).catch(() => nearestExisting(dirname(path)));
