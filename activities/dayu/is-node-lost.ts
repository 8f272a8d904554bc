import type { FuxiServices } from '../fuxi/services.ts';

/** Whether a node is down while others are up, so that waiting for it is not the only choice. */
export function createIsNodeLost({ fuxiMaster }: Pick<FuxiServices, 'fuxiMaster'>) {
  return async function isNodeLost(node: string): Promise<boolean> {
    const { nodes } = await fuxiMaster.nodes({}, { timeoutMs: 6_000 });
    return nodes.length > 0 && !nodes.some(({ id }) => id === node);
  };
}
