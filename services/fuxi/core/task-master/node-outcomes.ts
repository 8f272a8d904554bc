import { NODE_FAILURES_MAX } from './failure-policy.ts';

/** A TaskMaster's count of its task's successes and failures on each node, to find the nodes to avoid. */
export class NodeOutcomes {
  readonly #nodes = new Map<string, { successes: number; failedInstances: Set<number> }>();

  addNode(node: string): void {
    this.#recordOf(node);
  }

  recordSuccess(node: string): void {
    this.#recordOf(node).successes++;
  }

  recordFailure(node: string, instance: number): void {
    this.#recordOf(node).failedInstances.add(instance);
  }

  knownNodes(): string[] {
    return [...this.#nodes.keys()];
  }

  /** Nodes to avoid: several instances failed there and none succeeded. At most half of all nodes, since failures everywhere are the program's fault. */
  nodesToAvoid(): string[] {
    const bad = [...this.#nodes].filter(
      ([, { successes, failedInstances }]) => successes === 0 && failedInstances.size >= NODE_FAILURES_MAX,
    );
    return bad.slice(0, Math.floor(this.#nodes.size / 2)).map(([node]) => node);
  }

  #recordOf(node: string): { successes: number; failedInstances: Set<number> } {
    const record = this.#nodes.get(node) ?? { successes: 0, failedInstances: new Set<number>() };
    this.#nodes.set(node, record);
    return record;
  }
}
