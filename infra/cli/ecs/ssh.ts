/** `feitian ecs ssh`: finds a guest's SSH port on the router and its login key in Nuwa, and runs `ssh` with them. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { hasErrno } from '../../../services/base/errno.ts';
import { Guests, readKeys, sshOptions } from '../../../services/ecs/client.ts';
import type { GuestKeys } from '../../../services/ecs/core/first-boot.ts';
import { sshPortOf } from '../../../services/ecs/core/service.ts';
import type { ClusterConnection } from '../../connect/cluster.ts';
import { routerAddress } from './status.ts';

export interface SshLogin {
  host: string;
  port: number;
  keys: GuestKeys;
}

export async function sshLoginOf({ nuwa, cluster }: ClusterConnection, name: string): Promise<SshLogin> {
  const guest = await new Guests(nuwa).get(name);
  if (guest.wanted === 'stopped') throw new Error(`${name} is stopped; start it with: feitian ecs start ${name}`);
  const port = sshPortOf(guest);
  if (port === undefined) throw new Error(`no rule opens ssh of ${name}; add one with: feitian ecs allow outside ${name}:22`);
  const address = routerAddress(cluster, port);
  if (!address)
    throw new Error('guests are reached through the router, and cluster.json names none; see "Use the cluster" in docs/roles-by-hand.md');
  const keys = await readKeys(nuwa, guest.id);
  if (!keys) throw new Error(`${name} has not booted yet; see: feitian ecs status ${name}`);
  return { host: address.replace(/^\[?(.*?)\]?:\d+$/, '$1'), port, keys };
}

/** Runs `ssh` with the guest's keys in a temporary directory. `args` are ssh options, then a command. @returns ssh's exit code */
export async function runSsh({ host, port, keys }: SshLogin, args: readonly string[]): Promise<number> {
  const directory = await mkdtemp(join(tmpdir(), 'feitian-ssh-'));
  try {
    const ssh = spawn('ssh', [...(await sshOptions(keys, directory)), '-p', String(port), host, ...args], { stdio: 'inherit' });
    // Forward signals to ssh instead of exiting, so that this process can still delete the key.
    for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, () => ssh.kill(signal));
    const [code] = (await once(ssh, 'exit')) as [number | null];
    return code ?? 255;
  } catch (error) {
    throw hasErrno(error, 'ENOENT') ? new Error('ssh is not installed; on Debian: apt install openssh-client') : error;
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}
