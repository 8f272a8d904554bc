/**
 * Removes nodes from a running cluster, in two parts. First Pangu drains them: they get no new data, and their replicas are copied to other nodes
 * before the old ones are deleted. This part can be aborted. Then services and jobs end on the nodes, data written in the meantime is drained too,
 * and the roles are stopped: by the launcher, or by an operator if `keeper` is `manual`. When the masters confirm that no data on the nodes is
 * needed, the nodes' entries and data are deleted. This second part is always completed, even after a cancellation.
 */

import { ActivityCancellationType, CancellationScope, patched, proxyActivities, workflowInfo } from '@temporalio/workflow';
import type { NodeActivities } from '../../activities/index.ts';
import { longStepMs } from '../../services/base/long-state.ts';
import { parseShrink } from '../../services/dayu/core/nodes-documents.ts';
import { NodesState } from '../../services/dayu/core/nodes-state.ts';
import type { MoveStep, NodesResult, Shrink, ShrinkFacts } from '../../services/dayu/nodes-contract.ts';
import { SHRINK_WAIT_MS_DEFAULT } from '../../services/dayu/nodes-contract.ts';
import { tuboQueue } from '../../services/fuxi/contract.ts';
import { invalidDocument } from '../invalid-document.ts';
import { removeApplications } from './node-applications.ts';
import { longActivities, NodesRun, PANGU_MOVES_PATCH, shortActivities } from './nodes-run.ts';

/** Writers may continue with their open chunks on a draining node for this long. A chunk of 64 MiB takes seconds. */
const OPEN_CHUNKS_MS = 15_000;
/** Duration of the first calls of the activity that creates missing replicas; later calls are longer. */
const REPAIR_STEP_MS = 60_000;

export async function dayuShrink(document: unknown): Promise<NodesResult> {
  const parsed = parseShrink(document);
  if (!parsed.ok) throw invalidDocument('InvalidShrink', parsed.problems);
  return new ShrinkRun(parsed.document).main();
}

class ShrinkRun {
  readonly #shrink: Shrink;
  readonly #run: NodesRun;
  readonly #state: NodesState;
  readonly #holder = { workflowId: workflowInfo().workflowId, runId: workflowInfo().runId };
  #facts: ShrinkFacts | undefined;
  /** Whether a Pangu child workflow moves the replicas. False only in runs that an older version started. */
  #usesMoveWorkflow = false;

  constructor(shrink: Shrink) {
    this.#shrink = shrink;
    this.#state = new NodesState(
      'shrink',
      shrink.nodes.map((id) => ({ id, rack: '' })),
      Date.now(),
    );
    this.#run = new NodesRun(this.#state, shrink.user);
  }

  async main(): Promise<NodesResult> {
    const { work } = this.#run;
    const main = async (): Promise<NodesResult> => {
      if (await this.#run.undoable(() => this.#drainAll())) return await CancellationScope.nonCancellable(() => this.#leave());
      await this.#undo();
      work.end('aborted', 'aborted on request; the nodes stay, and moved replicas stay where they are');
      return this.#state.result('aborted', 0);
    };
    const undo = async (): Promise<void> => {
      if (this.#state.canAbort) await this.#undo();
    };
    try {
      return await work.main(main, { undo, cancelled: 'cancelled; the nodes stay' });
    } finally {
      await CancellationScope.nonCancellable(async () => {
        if (this.#facts)
          await shortActivities.endShrink.executeWithOptions({ summary: 'release the shrink lock' }, [{ holder: this.#holder }]);
      });
    }
  }

  // ---- the part that can be aborted ----

  async #drainAll(): Promise<void> {
    const { nodes } = this.#shrink;
    const names = nodes.join(', ');
    const facts = await CancellationScope.nonCancellable(() =>
      shortActivities.beginShrink.executeWithOptions({ summary: `check that ${names} may leave` }, [
        { holder: this.#holder, document: this.#shrink },
      ]),
    );
    this.#facts = facts;
    this.#state.plan = {
      ...facts,
      steps: [
        `copy all replicas of ${names} to other nodes`,
        'stop services there, and let jobs end or move to other nodes',
        'stop the nodes, and delete their entries and data',
      ],
    };
    for (const { id, rack, replicas, bytes } of facts.nodes)
      this.#state.set(id, { rack, state: 'draining', replicasLeft: replicas, bytesLeft: bytes });
    this.#run.enter('draining');
    // Mark all nodes before any replica moves, so that replicas do not move from one leaving node to another. This also waits for nodes that are down, because
    // their services could not be stopped.
    await Promise.all(nodes.map((node) => this.#setDraining(node, true)));
    this.#usesMoveWorkflow = patched(PANGU_MOVES_PATCH);
    if (this.#usesMoveWorkflow) return await this.#run.move('drain', nodes);
    const sealAtMs = Date.now() + OPEN_CHUNKS_MS;
    await Promise.all(
      nodes.map(async (node) => {
        await this.#drain(node, sealAtMs);
        this.#run.show(node, { state: 'drained' });
      }),
    );
  }

  async #setDraining(node: string, draining: boolean): Promise<void> {
    const summary = draining ? `${node} accepts no new data` : `${node} accepts new data again`;
    await shortActivities.setDraining.executeWithOptions({ summary }, [{ node, draining }]);
  }

  async #drain(node: string, sealAtMs: number): Promise<void> {
    const { work } = this.#run;
    const count = (moved: MoveStep): void => {
      this.#state.recordMove(node, moved);
      work.show();
    };
    for (let step = 0, done = false; !done; step++) {
      const sealAfterMs = Math.max(0, sealAtMs - Date.now());
      const request = { node, stepMs: longStepMs(step), sealAfterMs, bytesPerSecond: this.#state.rate };
      const run = (): Promise<MoveStep> =>
        longActivities.drainNode.executeWithOptions({ summary: `copy replicas of ${node} to other nodes, step ${step + 1}` }, [request]);
      if (this.#usesMoveWorkflow) {
        await work.waitWhilePaused();
        done = (await work.step(run, count))?.done ?? false;
      } else {
        const moved = await run();
        count(moved);
        ({ done } = moved);
      }
    }
  }

  async #undo(): Promise<void> {
    if (!this.#facts) return;
    await Promise.all(this.#shrink.nodes.map((node) => this.#setDraining(node, false)));
  }

  // ---- the part that is always completed ----

  async #leave(): Promise<NodesResult> {
    const { nodes } = this.#shrink;
    this.#run.enter('leaving');
    await Promise.all(
      nodes.map(async (node) => {
        const showWaiting = (waitReason: string): void =>
          this.#run.show(node, { state: 'leaving', message: waitReason || 'stopping services and jobs' });
        showWaiting('');
        await removeApplications(node, showWaiting);
        await this.#leaveTubo(node);
        // Drain again, for data in chunks that were open, or that masters placed here before they knew that the node is draining.
        await this.#drain(node, 0);
      }),
    );
    if (this.#state.paused) await this.#run.work.waitWhilePaused();
    this.#run.enter('removing');
    await Promise.all(nodes.map((node) => this.#remove(node)));
    const underReplicated = await this.#repairReplicas();
    this.#run.work.end('done', underReplicated > 0 ? `${underReplicated} chunks have fewer replicas than they should` : '');
    return this.#state.result('done', underReplicated);
  }

  async #leaveTubo(node: string): Promise<void> {
    const { leaveTubo } = proxyActivities<Pick<NodeActivities, 'leaveTubo'>>({
      taskQueue: tuboQueue(node),
      startToCloseTimeout: '1 day',
      heartbeatTimeout: '15 seconds',
      retry: { initialInterval: '200 milliseconds', maximumInterval: '5 seconds' },
      cancellationType: ActivityCancellationType.WAIT_CANCELLATION_COMPLETED,
    });
    const { waitMs = SHRINK_WAIT_MS_DEFAULT } = this.#shrink;
    await leaveTubo.executeWithOptions({ summary: `wait up to ${waitMs / 1000} s for jobs on ${node}, then move them to other nodes` }, [
      { graceMs: waitMs },
    ]);
  }

  async #remove(id: string): Promise<void> {
    this.#run.show(id, { state: 'removing' });
    const { keeper } = await longActivities.removeNode.executeWithOptions({ summary: `stop ${id}` }, [{ id }]);
    if (keeper === 'manual')
      this.#run.show(id, {
        state: 'removing',
        message: 'waiting for you: stop its roles pangu-chunk and tubo; its data is no longer needed',
      });
    await longActivities.awaitNodeGone.executeWithOptions({ summary: `wait until ${id} is no longer registered` }, [{ id }]);
    await shortActivities.forgetNode.executeWithOptions({ summary: `delete the entry and data of ${id}` }, [{ id }]);
    this.#run.show(id, { state: 'done' });
  }

  /** Creates missing replicas. @returns the number of chunks for which that was not possible. */
  async #repairReplicas(): Promise<number> {
    for (let step = 0; ; step++) {
      const summary = 'create missing replicas';
      const { made, left } = await longActivities.mendReplicas.executeWithOptions({ summary }, [
        { stepMs: Math.max(REPAIR_STEP_MS, longStepMs(step)) },
      ]);
      if (left === 0 || made === 0) return left;
    }
  }
}
