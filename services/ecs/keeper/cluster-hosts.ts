import { lookup } from 'node:dns/promises';
import { networkInterfaces } from 'node:os';
import { childrenOf } from '../../dayu/client.ts';
import { type NuwaClient, SERVICES_PATH } from '../../nuwa/contract.ts';

/** The IPv4 addresses of this node, of Nuwa, and of all hosts with a registered process. The firewall blocks them for guests, even if public. */
export async function clusterHosts(nuwa: NuwaClient, nuwaServers: readonly string[]): Promise<string[]> {
  const services = await childrenOf(nuwa, SERVICES_PATH);
  const entries = (await Promise.all(services.map(({ path }) => childrenOf(nuwa, path)))).flat();
  const texts = [...nuwaServers, ...entries.map(({ value }) => Buffer.from(value).toString())];
  const names = new Set(texts.flatMap((text) => /\b(?:tcp|tls):\/\/([\w.-]+):/.exec(text)?.[1] ?? []));
  const found = await Promise.all([...names].map((name) => lookup(name, { family: 4, all: true }).catch(() => [])));
  const localAddresses = Object.values(networkInterfaces()).flatMap(
    (addresses) => addresses?.filter(({ family }) => family === 'IPv4') ?? [],
  );
  return [...new Set([...localAddresses, ...found.flat()].map(({ address }) => address))].sort();
}
