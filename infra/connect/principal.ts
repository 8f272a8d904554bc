/** Who a command is towards Temporal. Without a gate, the command holds itself to the rights of its key. */
import { hasCode } from '../../services/base/errors.ts';
import { ZhongkuiError } from '../../services/zhongkui/contract.ts';
import { coveringCapability } from '../../services/zhongkui/core/capability.ts';
import { timeRefusal } from '../../services/zhongkui/core/grant.ts';
import type { HeldIdentity } from '../../services/zhongkui/keys/identity-file.ts';
import type { Principal } from '../../workflows/rights/needs.ts';
import type { ClusterInfo } from '../directory/cluster-file.ts';
import { useCommandTls } from '../security/command-tls.ts';
import { callerOf } from './caller.ts';
import { asAddress, withDirectRpc } from './nuwa-servers.ts';

export interface CommandPrincipal extends Principal {
  identity: HeldIdentity;
  team: string | undefined;
}

/** Limits the delay of a command while Nuwa is down or behind a firewall. */
const NUWA_TIMEOUT_MS = 3_000;

/** Undefined if no key is in use: FEITIAN_IDENTITY is not set, and this user can't open a key that cluster.json names. */
export async function commandPrincipal(cluster: ClusterInfo): Promise<CommandPrincipal | undefined> {
  const { identity, team } = await callerOf(cluster);
  if (!identity) return undefined;
  const { name, capabilities } = identity.grant;
  const may = (operation: string, resource: string): boolean => coveringCapability(capabilities, operation, resource) !== undefined;
  return { name, cluster: cluster.name, may, areJobsChecked: team !== undefined, identity, team };
}

/** Throws if the key has expired, or if Nuwa rejects it, as it does a revoked one. Without an answer it passes, since a user may reach only Temporal. */
export async function assertKeyIsValid(cluster: ClusterInfo, { identity }: CommandPrincipal): Promise<void> {
  const expired = timeRefusal(identity.grant, Date.now());
  if (expired) throw new ZhongkuiError(expired.code, `${expired.reason}; ask for a new one, from: feitian key grant`);
  try {
    await askNuwa(cluster, identity);
  } catch (error) {
    if (hasCode(error, 'Unauthenticated')) throw error;
  }
}

async function askNuwa(cluster: ClusterInfo, identity: HeldIdentity): Promise<void> {
  await useCommandTls(cluster);
  const { nuwaService } = await import('../../services/nuwa/contract.ts');
  await withDirectRpc(identity, async (kuafu) => {
    const ask = (address: string) => kuafu.service(nuwaService, asAddress(address)).status({}, { timeoutMs: NUWA_TIMEOUT_MS });
    await Promise.any(cluster.nuwa.kuafu.map(ask)).catch((error: AggregateError) => {
      throw error.errors.find((each) => hasCode(each, 'Unauthenticated')) ?? error;
    });
  });
}
