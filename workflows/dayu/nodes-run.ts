/** Shared by the workflows that add nodes (expand) and remove them (shrink): the phases, the abort, and the child that moves replicas. */
import { CancellationScope, defineUpdate, isCancellation, proxyActivities, setHandler, workflowInfo } from '@temporalio/workflow';
import type { Activities } from '../../activities/index.ts';
import { nodesDetails } from '../../services/dayu/core/nodes-details.ts';
import type { NodesState } from '../../services/dayu/core/nodes-state.ts';
import type { NodesPhase } from '../../services/dayu/nodes-contract.ts';
import { PANGU_WORKFLOWS, type WorkDocument, type WorkProgress } from '../../services/pangu/work-contract.ts';
import { LongWork } from '../long-work.ts';

/** The `abort` update of `dayuExpand` and `dayuShrink`. Their other messages are those of all long work (long-work.ts). */
const nodesAbortUpdate = defineUpdate<void>('abort');

const ABORT_DESCRIPTIONS = {
  expand: 'Stop the expansion; nodes that were started stay, and moved replicas stay where they are',
  shrink: 'Stop the shrink and keep the nodes. Only possible while they are draining',
} as const;

const RETRY = { initialInterval: '200 milliseconds', maximumInterval: '5 seconds' } as const;

export const shortActivities = proxyActivities<Activities>({ startToCloseTimeout: '30 seconds', retry: RETRY });
/** For activities that move data, start processes or wait for people. Heartbeats show that they are alive. */
export const longActivities = proxyActivities<Activities>({ startToCloseTimeout: '30 days', heartbeatTimeout: '15 seconds', retry: RETRY });

/** Runs that began before this patch move replicas with their own activities instead of a child workflow. */
export const PANGU_MOVES_PATCH = 'pangu-moves-replicas';

export class NodesRun {
  readonly state: NodesState;
  readonly work: LongWork<NodesPhase>;
  readonly #user: string;
  /** The scope of the work that an `abort` update cancels. */
  readonly #undoable = new CancellationScope();

  constructor(state: NodesState, user: string) {
    this.state = state;
    this.#user = user;
    this.work = new LongWork<NodesPhase>(state, {
      user,
      details: () => nodesDetails(state.progress(), state.plan),
      unit: 'bytes',
      withoutRate: 'the repair rate of the cluster',
    });
    const options = { validator: () => state.assertCanAbort(), description: ABORT_DESCRIPTIONS[state.kind] };
    setHandler(nodesAbortUpdate, () => this.#abort(), options);
  }

  enter(phase: NodesPhase): void {
    this.state.enter(phase);
    this.work.record();
  }

  show(id: string, changed: Parameters<NodesState['set']>[1]): void {
    this.state.set(id, changed);
    this.work.show();
  }

  /** Runs Pangu's child workflow that moves replicas: to underused nodes, or off the given nodes. */
  async move(kind: 'balance' | 'drain', nodes: string[] = []): Promise<void> {
    const { rate } = this.state;
    const document: WorkDocument = { user: this.#user, nodes, ...(rate === undefined ? {} : { bytesPerSecond: rate }) };
    const workflowId = `${workflowInfo().workflowId}-${kind}`;
    const staticSummary = kind === 'balance' ? 'move data to the new nodes' : 'move all data off the nodes that leave';
    await this.work.child<WorkProgress>(PANGU_WORKFLOWS[kind], { workflowId, args: [document], staticSummary }, ({ nodes = {} }) => {
      for (const [id, { replicas, bytes, replicasLeft, bytesLeft, waiting }] of Object.entries(nodes)) {
        if (!this.state.has(id)) continue;
        const state = kind === 'balance' ? 'balancing' : replicasLeft > 0 ? 'draining' : 'drained';
        this.state.set(id, { state, replicasMoved: replicas, bytesMoved: bytes, replicasLeft, bytesLeft, message: waiting });
      }
    });
  }

  /** Runs the part that can be aborted. @returns true if it was completed, false if it was aborted. A cancellation by Temporal is thrown. */
  async undoable(work: () => Promise<void>): Promise<boolean> {
    try {
      await this.#undoable.run(work);
      return !this.state.aborting;
    } catch (error) {
      if (this.state.aborting && isCancellation(error)) return false;
      throw error;
    }
  }

  #abort(): void {
    this.state.aborting = true;
    this.#undoable.cancel();
  }
}
