import { ignoreCodes } from '../../../base/errors.ts';
import { Guests } from '../../../ecs/client.ts';
import { keysPath, QUOTAS_PATH } from '../../../ecs/contract.ts';
import { decodeRecord, encodeRecord } from '../../../keepers/client.ts';
import { type Caller, callerMay } from '../../../kuafu/guard-contract.ts';
import type { NuwaNode } from '../../../nuwa/contract.ts';
import { REMOVED_PATH } from '../../../rds/contract.ts';
import { groupResource } from '../../../secrets/contract.ts';
import { childrenOf } from '../../agent/volume-sets.ts';
import { CLOSED_PORTS_PATH, ofApplication } from '../../contract.ts';
import type { TeamsContext } from './context.ts';

/** Reads Dayu's records in Nuwa for a caller who has rights only on some applications. A node of an unknown kind is never shown. */
export async function readNodes(
  { cluster, nuwa }: TeamsContext,
  { path, children }: { path: string; children: boolean },
  caller: Caller,
): Promise<NuwaNode[]> {
  const reading = children ? childrenOf(nuwa, path) : nuwa.get(path).then((node) => [node]);
  const nodes = (await reading.catch(ignoreCodes('NoNode', 'BadPath'))) ?? [];
  const may = (operation: string, application: string | undefined): boolean =>
    application !== undefined && callerMay(caller, operation, ofApplication({ application }, cluster));
  if (path === QUOTAS_PATH)
    return nodes.map((node) => {
      const quotas = Object.entries(decodeRecord(node.value) as object);
      const visible = quotas.filter(([group]) => callerMay(caller, 'read', groupResource({ group }, cluster)));
      return { ...node, value: encodeRecord(Object.fromEntries(visible)) };
    });
  if (path.startsWith(keysPath(''))) {
    const guest = (await new Guests(nuwa).list()).find(({ id }) => keysPath(id) === path);
    return may('write', guest && `ecs-${guest.name}`) ? nodes : [];
  }
  return nodes.filter((node) => may('read', applicationOf(node)));
}

function applicationOf({ path, value }: NuwaNode): string | undefined {
  const field = (name: string) => (decodeRecord(value) as Record<string, string>)[name];
  if (path.startsWith(`${REMOVED_PATH}/`)) return `rds-${field('name')}`;
  if (path.startsWith(`${CLOSED_PORTS_PATH}/`)) return field('application');
  const [, kind, name] = /^\/dayu\/(rds|ecs)\/(?:databases|machines|locks)\/([^/]+)$/.exec(path) ?? [];
  return kind ? `${kind}-${name}` : /^\/dayu\/(?:routes|volumes)\/([^/]+)/.exec(path)?.[1];
}
