import type { Command } from 'commander';
import { newControlHost } from '../../../services/hosts/membership.ts';
import { type Host, readHost, writeHost } from '../../hosts/host.ts';
import { createClusterKeys } from '../../hosts/keys/host-keys.ts';
import { createPostgresSecrets } from '../../hosts/postgres.ts';
import { ownAddresses } from '../../hosts/preflight.ts';
import { createTemporalSecrets } from '../../hosts/temporal.ts';
import { print, UsageError } from '../../terminal/action.ts';
import { defaultHostName, type HostFlags, hostVerb, parseName } from './host-options.ts';
import { prepareNewHost, reconfigure } from './prepare-host.ts';
import { runHost } from './run-host.ts';
import { describeInvitation, invite } from './token.ts';

type Flags = HostFlags & { name?: string };

export function register(program: Command): void {
  hostVerb(
    program,
    'init',
    'create a secure cluster on its first host, and print the command for the other hosts',
    'feitian init --address 10.0.0.1',
  )
    .option('--name <name>', 'name of the cluster (default: local)', parseName)
    .answer(init);
}

async function init(flags: Flags): Promise<void> {
  const existing = readHost(flags.dir);
  const host = existing ? await reconfigure(existing, flags) : await found(flags);
  await runHost(host, flags, async () => {
    const invitation = await invite(readHost(flags.dir)!);
    print(flags.json ? JSON.stringify(invitation) : `${host.member.name} is ready. ${describeInvitation(invitation)}`);
  });
}

async function found(flags: Flags): Promise<Host> {
  const { address, host: name = defaultHostName(), rack = name, name: cluster = 'local' } = flags;
  if (address === undefined)
    throw new UsageError(
      `give the address at which other hosts reach this one with --address; it has ${ownAddresses().join(', ') || 'none'}`,
    );
  const { id, ...prepared } = await prepareNewHost(flags, address);
  const member = { name, id, address, rack, joinedAtMs: Date.now() };
  const host: Host = { ...prepared, cluster, member, control: [newControlHost(member)], isFounding: true };
  await createPostgresSecrets(host.layout);
  await createTemporalSecrets(host.layout);
  await createClusterKeys(host);
  await writeHost(host);
  return host;
}
