/** Decides whether outputs are stale. */
import { type Freshness, type Reason, STALE_REASONS } from '../contract.ts';

/** `location` is what a caller must be allowed to read to learn the subject. */
export interface LocatedReason extends Reason {
  location: string;
}

/** How many subjects are named for one input and kind of reason. */
const NAMED_MAX = 3;

export const isStale = ({ kind }: Reason): boolean => (STALE_REASONS as readonly string[]).includes(kind);

export function freshnessOf(reasons: readonly Reason[]): Freshness {
  if (reasons.some(isStale)) return 'stale';
  return reasons.length > 0 ? 'unknown' : 'fresh';
}

export function truncateReasons<Each extends Reason>(reasons: readonly Each[]): Each[] {
  const more = reasons.length - NAMED_MAX;
  return reasons.slice(0, NAMED_MAX).map((reason, i) => (more > 0 && i === NAMED_MAX - 1 ? { ...reason, more } : reason));
}

/** A record or an input. An input's `upstream` has the records that it reads, and a record's has its inputs. */
export interface GraphNode {
  freshness: Freshness;
  upstream: readonly GraphNode[];
}

/** Makes each node as stale as the stalest node upstream of it. Takes linear time, also if the graph has cycles. */
export function propagate(nodes: readonly GraphNode[]): void {
  const readers = new Map(nodes.map((node): [GraphNode, GraphNode[]] => [node, []]));
  for (const node of nodes) for (const source of node.upstream) readers.get(source)!.push(node);
  for (const freshness of ['stale', 'unknown'] as const) {
    const reached = new Set(nodes.filter((node) => node.freshness === freshness));
    for (const node of reached) {
      node.freshness = freshness;
      for (const reader of readers.get(node)!) if (reader.freshness !== 'stale') reached.add(reader);
    }
  }
}
