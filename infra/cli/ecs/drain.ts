/** Reports the guests (VMs and containers) of a node for `feitian fuxi drain`. */
import { ignoreCodes } from '../../../services/base/errors.ts';
import { Guests } from '../../../services/ecs/client.ts';
import { type Kind, kindOf } from '../../../services/ecs/contract.ts';
import type { ClusterConnection } from '../../connect/cluster.ts';

type GuestsOnNode = { name: string; kind: Kind }[];

/** Lists the guests on a node. Null if the caller lacks the right to read guests. */
export async function guestsOn({ nuwa }: ClusterConnection, node: string): Promise<GuestsOnNode | null> {
  const all = await new Guests(nuwa).list().catch(ignoreCodes('PermissionDenied'));
  return all?.filter((each) => each.node === node).map(({ name, engine }) => ({ name, kind: kindOf(engine) })) ?? null;
}

export function drainedGuestsText(guests: GuestsOnNode | null): string[] {
  if (!guests) return ['guests may run there, which this key may not see'];
  return guests.map(({ name, kind }) =>
    kind === 'vm'
      ? `the VM ${name} moves away while it runs, if another node can take it; to see when it has: feitian ecs ls`
      : `the guest ${name} is a container, and stays; to shut it down and boot it elsewhere: feitian ecs migrate ${name} --restart`,
  );
}
