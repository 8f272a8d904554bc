/**
 * The fewest bytes that must move until no two nodes differ in their fill by more than a threshold. The fullest nodes give until they reach a common
 * upper level, and the emptiest receive as many bytes, until they reach a common lower level. Nodes between the two levels are left alone. The band
 * between the levels narrows as more bytes move, so a bisection finds the amount at which it is as wide as the threshold.
 */
import { sum } from '../../base/sum.ts';
import { capacityOf, fillOf, type SpreadNode } from './spread.ts';

/** A balance moves this much more than it must, so that it ends inside the threshold, and the next write does not start another one. */
const MARGIN = 0.05;
/** Enough for the precision of a double. */
const BISECTIONS = 53;

/** The difference in fill between the fullest and the emptiest node, from 0 to 1. */
export function fillDifference(nodes: readonly SpreadNode[]): number {
  const fills = nodes.map(fillOf);
  return fills.length === 0 ? 0 : Math.max(...fills) - Math.min(...fills);
}

/** The bytes that each node should hold. If the nodes are within the threshold, a share from 0 to 1, these are the bytes that it has. */
export function targetsWithin(nodes: readonly SpreadNode[], threshold: number): Map<string, number> {
  if (fillDifference(nodes) <= threshold) return new Map(nodes.map(({ id, bytes }) => [id, bytes]));
  const average = sumOf(nodes, ({ bytes }) => bytes) / sumOf(nodes, capacityOf);
  const bytesAbove = (level: number): number => sumOf(nodes, (node) => Math.max(0, node.bytes - level * capacityOf(node)));
  const bytesBelow = (level: number): number => sumOf(nodes, (node) => Math.max(0, level * capacityOf(node) - node.bytes));
  const upperLevel = (moved: number): number => bisect(average, 1, (level) => bytesAbove(level) <= moved);
  const lowerLevel = (moved: number): number => bisect(0, average, (level) => bytesBelow(level) >= moved);

  const leastBytes = bisect(0, bytesAbove(average), (moved) => upperLevel(moved) - lowerLevel(moved) <= threshold);
  const upper = upperLevel(leastBytes * (1 + MARGIN));
  const lower = lowerLevel(leastBytes * (1 + MARGIN));
  const targetOf = (node: SpreadNode): number => {
    if (fillOf(node) > upper) return Math.floor(upper * capacityOf(node));
    return fillOf(node) < lower ? Math.ceil(lower * capacityOf(node)) : node.bytes;
  };
  return new Map(nodes.map((node) => [node.id, targetOf(node)]));
}

/** Like `targetsWithin`, for each rack by itself. Replicas can move within a rack even if the rule that spreads them over racks forbids other moves. */
export function targetsWithinRacks(nodes: readonly SpreadNode[], threshold: number): Map<string, number> {
  const racks = [...new Set(nodes.map(({ rack }) => rack))];
  const nodesOf = (rack: string): SpreadNode[] => nodes.filter((node) => node.rack === rack);
  return new Map(racks.flatMap((rack) => [...targetsWithin(nodesOf(rack), threshold)]));
}

const sumOf = (nodes: readonly SpreadNode[], measure: (node: SpreadNode) => number): number => sum(nodes.map(measure));

/** The smallest value from `min` to `max` that is enough; `max` if none is. */
function bisect(min: number, max: number, isEnough: (value: number) => boolean): number {
  let low = min;
  let high = max;
  for (let i = 0; i < BISECTIONS; i++) {
    const middle = (low + high) / 2;
    if (isEnough(middle)) high = middle;
    else low = middle;
  }
  return high;
}
