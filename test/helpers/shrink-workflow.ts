import { Worker } from '@temporalio/worker';
import { createApplicationsOn } from '../../activities/dayu/applications-on.ts';
import { createPlace } from '../../activities/dayu/place.ts';
import type { DayuServices } from '../../activities/dayu/services.ts';
import type { Activities, NodeActivities } from '../../activities/index.ts';
import { DayuError } from '../../services/dayu/contract.ts';
import { FEITIAN_QUEUE, tuboQueue } from '../../services/fuxi/contract.ts';
import type { Stage } from './fuxi-workflows.ts';

/** The node that leaves, which runs the service `web`. */
export const LEAVING = 'node-1';

/** `dayuShrink` with stub activities, in a cluster where a rollout may hold the service. */
export class ShrinkStage {
  /** Whether a rollout holds the service. */
  held = false;
  /** How often the list of services was requested. */
  looks = 0;
  #placed = true;
  readonly #workers: Worker[];
  readonly #running: Promise<void>[];

  private constructor(workers: Worker[]) {
    this.#workers = workers;
    this.#running = workers.map((worker) => worker.run());
  }

  static async open({ environment }: Stage): Promise<ShrinkStage> {
    const stage: { it?: ShrinkStage } = {};
    const dayuMaster = {
      applications: async () => stage.it!.#applications(),
      place: async () => stage.it!.#place(),
    } as unknown as DayuServices['dayuMaster'];
    const left = { replicasLeft: 0, bytesLeft: 0, done: true, waiting: '' };
    const activities: Partial<Activities> = {
      beginShrink: async () => ({ nodes: [{ id: LEAVING, rack: 'rack-a', replicas: 0, bytes: 0 }], nodesAfter: 3 }),
      setDraining: async () => {},
      planWork: async ({ kind }) => ({ kind, replicas: 0, bytes: 0, nodes: [], byCopies: {}, steps: [] }),
      drainStep: async () => ({ ...left, replicas: 3, bytes: 300 }),
      drainNode: async () => ({ ...left, replicasMoved: 1, bytesMoved: 100 }),
      applicationsOn: createApplicationsOn({ dayuMaster, isRunning: async () => stage.it!.held }),
      place: createPlace({ dayuMaster }),
      removeNode: async () => ({ keeper: 'launcher' }),
      awaitNodeGone: async () => {},
      forgetNode: async () => {},
      mendReplicas: async () => ({ made: 0, left: 0, reason: '' }),
      endShrink: async () => {},
    };
    const ofNode: Partial<NodeActivities> = { removeApplication: async () => {}, leaveTubo: async () => {} };
    const { nativeConnection: connection } = environment;
    const workers = await Promise.all([
      Worker.create({ connection, taskQueue: FEITIAN_QUEUE, activities }),
      Worker.create({ connection, taskQueue: tuboQueue(LEAVING), activities: ofNode }),
    ]);
    stage.it = new ShrinkStage(workers);
    return stage.it;
  }

  async close(): Promise<void> {
    for (const worker of this.#workers) worker.shutdown();
    await Promise.all(this.#running);
  }

  #applications(): unknown {
    this.looks++;
    const rollout = { workflowId: 'rollout-web', runId: 'run', state: this.held ? 'running' : 'done' };
    const placements = this.#placed ? [{ node: LEAVING, configuration: 1 }] : [];
    return { applications: [{ application: 'web', placements, rollout }] };
  }

  #place(): unknown {
    if (this.held) throw new DayuError('RolloutInProgress', 'rollout-web has locked web', { details: { workflowId: 'rollout-web' } });
    this.#placed = false;
    return {};
  }
}
