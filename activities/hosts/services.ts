import { messageOf } from '../../services/base/errors.ts';
import { inParallel } from '../../services/base/in-parallel.ts';
import type { dayuAgentService } from '../../services/dayu/agent-contract.ts';
import { agentAddress } from '../../services/hosts/client.ts';
import type { Member } from '../../services/hosts/contract.ts';
import { type HostVersion, hostUpgradeService } from '../../services/hosts/upgrade-contract.ts';
import type { KuafuClient, ServiceClient } from '../../services/kuafu/contract.ts';
import type { NuwaClient } from '../../services/nuwa/contract.ts';

export interface UpgradeServices {
  nuwa: NuwaClient;
  kuafu: KuafuClient;
  dayuAgent(node: string): Pick<ServiceClient<typeof dayuAgentService>, 'instances'>;
}

export const CALLS_AT_ONCE = 100;

export const agentOf = ({ kuafu }: UpgradeServices, host: { address: string }): ServiceClient<typeof hostUpgradeService> =>
  kuafu.service(hostUpgradeService, agentAddress(host));

/** `silent` has a sentence for each host that does not answer. */
export async function askVersions(
  services: UpgradeServices,
  members: readonly Member[],
): Promise<{ hosts: HostVersion[]; silent: string[] }> {
  const hosts: HostVersion[] = [];
  const silent: string[] = [];
  const ask = async (member: Member): Promise<void> => {
    try {
      hosts.push(await agentOf(services, member).version({}));
    } catch (error) {
      silent.push(
        `${member.name} does not answer (${messageOf(error)}). Start it, or remove it with "feitian leave ${member.name} --dead"`,
      );
    }
  };
  await inParallel(members, CALLS_AT_ONCE, ask);
  return { hosts: hosts.sort((a, b) => a.name.localeCompare(b.name)), silent };
}
