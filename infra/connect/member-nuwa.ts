import { dayuTeamsOf } from '../../services/dayu/claim.ts';
import type { KuafuClient } from '../../services/kuafu/contract.ts';
import { type NuwaClient, NuwaError } from '../../services/nuwa/contract.ts';
import { coveringCapability, type HeldIdentity } from '../../services/zhongkui/client.ts';

/** A Nuwa client that reads the records below `/dayu` through Dayu's master, which shows a member those of the team's applications. */
export function memberNuwa(nuwa: NuwaClient, kuafu: KuafuClient, cluster: string, { grant }: HeldIdentity): NuwaClient {
  const teams = dayuTeamsOf({ kuafu, cluster });
  const isDirect = (path: string) =>
    !path.startsWith('/dayu/') || coveringCapability(grant.capabilities, 'read', `nuwa://${cluster}${path}`);
  const reads: Pick<NuwaClient, 'get' | 'list'> = {
    async get(path, options) {
      if (isDirect(path)) return await nuwa.get(path, options);
      const [node] = (await teams.readNodes({ path, children: false })).nodes;
      if (!node) throw new NuwaError('NoNode', `there is no node ${path} that ${grant.name} may see`);
      return node;
    },
    list: async (path, options) =>
      isDirect(path) ? nuwa.list(path, options) : { children: (await teams.readNodes({ path, children: true })).nodes, revision: 0 },
  };
  return new Proxy(nuwa, {
    get(target, name) {
      const value = Reflect.get(Object.hasOwn(reads, name) ? reads : target, name);
      return typeof value === 'function' ? value.bind(target) : value;
    },
  });
}
