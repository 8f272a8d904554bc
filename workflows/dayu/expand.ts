/**
 * Adds nodes to a running cluster. The launcher of a local cluster starts their roles; otherwise `addNode` answers `manual`, and a person must start
 * them. Once the nodes are registered, they receive data and work, and Pangu rebalances the cluster. A user can abort all of this, in which case
 * `undoable` returns false. An abort needs no rollback, because started nodes stay in the cluster.
 */
import { patched } from '@temporalio/workflow';
import { longStepMs } from '../../services/base/long-state.ts';
import { formatBytes } from '../../services/base/units.ts';
import { parseExpand } from '../../services/dayu/core/nodes-documents.ts';
import { NodesState } from '../../services/dayu/core/nodes-state.ts';
import type { Expand, NodesResult } from '../../services/dayu/nodes-contract.ts';
import { invalidDocument } from '../invalid-document.ts';
import { longActivities, NodesRun, PANGU_MOVES_PATCH, shortActivities } from './nodes-run.ts';

type Node = Expand['nodes'][number];

export async function dayuExpand(document: unknown): Promise<NodesResult> {
  const parsed = parseExpand(document);
  if (!parsed.ok) throw invalidDocument('InvalidExpand', parsed.problems);
  return new ExpandRun(parsed.document).main();
}

class ExpandRun {
  readonly #expand: Expand;
  readonly #run: NodesRun;
  readonly #state: NodesState;

  constructor(expand: Expand) {
    this.#expand = expand;
    this.#state = new NodesState('expand', expand.nodes, Date.now());
    this.#run = new NodesRun(this.#state, expand.user);
  }

  main(): Promise<NodesResult> {
    const { work } = this.#run;
    const main = async (): Promise<NodesResult> => {
      const finished = await this.#run.undoable(() => this.#expandCluster());
      if (finished) work.end('done', '');
      else work.end('aborted', 'aborted on request; nodes that were started stay');
      return this.#state.result(finished ? 'done' : 'aborted', 0);
    };
    return work.main(main, { cancelled: 'cancelled' });
  }

  async #expandCluster(): Promise<void> {
    const { nodes, balance } = this.#expand;
    const names = nodes.map(({ id }) => id).join(', ');
    const { nodesAfter } = await shortActivities.checkExpand.executeWithOptions({ summary: `may ${names} join?` }, [this.#expand]);
    this.#state.plan = {
      nodes: nodes.map((node) => ({ ...node, replicas: 0, bytes: 0 })),
      nodesAfter,
      steps: [
        `start ${names}`,
        'wait until they are registered',
        balance ? 'move replicas until all nodes are equally full, each by its size' : 'move no replicas, as requested',
      ],
    };
    this.#run.enter('starting');
    await Promise.all(nodes.map((node) => this.#start(node)));
    if (!balance) return;
    this.#run.enter('balancing');
    if (patched(PANGU_MOVES_PATCH)) {
      for (const { id } of nodes) this.#run.show(id, { state: 'balancing' });
      await this.#run.move('balance');
    } else for (const node of nodes) await this.#balance(node);
    for (const { id } of nodes) this.#balanced(id);
  }

  async #start(node: Node): Promise<void> {
    const { id, rack } = node;
    this.#run.show(id, { state: 'starting' });
    const { keeper } = await longActivities.addNode.executeWithOptions({ summary: `start ${id} in ${rack}` }, [node]);
    if (keeper === 'manual')
      this.#run.show(id, { message: `waiting for you: run \`feitian run pangu-chunk tubo --node ${id} --rack ${rack} …\` on its host` });
    await longActivities.awaitNode.executeWithOptions({ summary: `wait until ${id} is registered` }, [{ id }]);
    this.#run.show(id, { state: 'joined' });
  }

  /** Only for runs that began before the workflow patch PANGU_MOVES_PATCH. In newer runs, a child workflow moves the replicas. */
  async #balance({ id }: Node): Promise<void> {
    this.#run.show(id, { state: 'balancing' });
    for (let step = 0, done = false; !done; step++) {
      const request = { node: id, stepMs: longStepMs(step) };
      const moved = await longActivities.balanceNode.executeWithOptions({ summary: `move replicas to ${id}, step ${step + 1}` }, [request]);
      this.#state.recordMove(id, moved);
      ({ done } = moved);
    }
  }

  #balanced(id: string): void {
    const { bytesMoved } = this.#state.progress().nodes[id]!;
    const message = bytesMoved > 0 ? '' : `${formatBytes(0)} moved: no replica had to move; the node gets new data and missing replicas`;
    this.#run.show(id, { state: 'done', bytesLeft: 0, message });
  }
}
