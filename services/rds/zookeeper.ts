import type { KuafuClient } from '../kuafu/contract.ts';
import { currentServers } from '../nuwa/client.ts';
import { nuwaService } from '../nuwa/contract.ts';
import { RdsError } from './contract.ts';

const ASK_MS = 2_000;

/** The ZooKeeper addresses of the Nuwa servers, for Patroni. `known`: earlier answers, for servers that are down. Errors: ProgramMissing. */
export async function zookeeperAddresses(
  kuafu: KuafuClient,
  servers: readonly string[],
  known: Readonly<Record<string, string>> = {},
): Promise<Record<string, string>> {
  let isSilent = false;
  const ask = async (server: string): Promise<[string, string][]> => {
    const status = await kuafu
      .service(nuwaService, server)
      .status({}, { timeoutMs: ASK_MS })
      .catch(() => undefined);
    isSilent ||= !status;
    const address = status ? status.zookeeper?.replace(/^(0\.0\.0\.0|\[::\])(?=:)/, new URL(server).hostname) : known[server];
    return address === undefined ? [] : [[server, address]];
  };
  const found = (await Promise.all(currentServers(servers).map(ask))).flat();
  if (found.length > 0) return Object.fromEntries(found);
  if (isSilent) throw new Error('Nuwa does not answer');
  throw new RdsError('ProgramMissing', "several instances need Nuwa's ZooKeeper port; start its servers with --zookeeper");
}
