import { type SpreadNode, targetBytesByNode } from '../../services/pangu/core/spread.ts';

/** The difference between the fullest and the emptiest node, relative to their targets: 0 is balanced. */
export function imbalanceOf(nodes: readonly SpreadNode[]): number {
  const targets = targetBytesByNode(nodes);
  const fill = nodes.filter(({ id }) => targets.get(id)! > 0).map(({ id, bytes }) => bytes / targets.get(id)!);
  return fill.length === 0 ? 0 : Math.max(...fill) - Math.min(...fill);
}
