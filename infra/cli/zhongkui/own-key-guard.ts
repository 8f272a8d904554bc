/** Keeps a command from revoking the key that it uses itself, unless --force is given: afterwards every command would be refused. */
import { ADMIN, decodeToken } from '../../../services/zhongkui/client.ts';
import { readClusterFile } from '../../connect/cluster.ts';
import { commandIdentity } from '../../connect/identity.ts';
import { readHost } from '../../directory/host-file.ts';

/** Returns why revoking `revokedId` (a key's fingerprint or a token id) would lock the caller out, or undefined if it would not. */
export async function lockoutWarning(dir: string, revokedId: string): Promise<string | undefined> {
  const identity = await commandIdentity(await readClusterFile(dir).catch(() => undefined));
  if (!identity?.grant.revocableBy.includes(revokedId)) return undefined;
  const file = process.env.FEITIAN_IDENTITY;
  // Rotating helps only for a token from the issuer. A delegated token depends on the keys above it, and so would its replacement.
  const wasIssued = decodeToken(identity.token).links.length === 1;
  return [
    `this command runs as ${identity.name}, which would lose its rights with ${revokedId}. After that, all commands are refused, also the one that revokes the next stolen key.`,
    ...(wasIssued
      ? ['To replace it by a new key with the same rights instead:', `  feitian key rotate ${file || 'admin'} --overlap 1m`]
      : []),
    `--force revokes it anyway. To recover from that: ${identity.name === ADMIN && readHost(dir) ? 'wait a minute for a new key' : recoveryCommands(identity.name)}`,
  ].join('\n');
}

/** The commands that create a new key, to be run on the issuer's host. */
function recoveryCommands(name: string): string {
  if (name === ADMIN || name.startsWith('service/')) return 'feitian down, feitian up (many hosts: feitian key roles)';
  const who = name.replace(/^user\//, '');
  return `feitian key create ${who}, feitian key grant ${who} …`;
}
