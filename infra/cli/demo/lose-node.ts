import type { fuxiMasterService } from '../../../services/fuxi/master-contract.ts';
import type { JobProgress } from '../../../services/fuxi/progress-contract.ts';
import type { ServiceClient } from '../../../services/kuafu/contract.ts';

const NODES = 4;

export interface NodeKiller {
  /** Call this with the job's progress. Kills one node as soon as every node has work, or an instance is done. */
  onProgress(progress: JobProgress): void;
  /** The node that was killed, if any. Rejects if killing it failed. */
  lost(): Promise<string | undefined>;
}

export interface LoseNodeOptions {
  fuxiMaster: ServiceClient<typeof fuxiMasterService>;
  /** A node that must not be killed. */
  spared: string;
  /** Kills all processes of a node and keeps them down. */
  hold: (node: string) => Promise<void>;
  onLost: (node: string, progress: JobProgress) => void;
}

/** Kills a node while the word count runs, to show that the job survives. */
export function loseNodeInMidJob({ fuxiMaster, spared, hold, onLost }: LoseNodeOptions): NodeKiller {
  let losing: Promise<string> | undefined;
  const lose = async (progress: JobProgress): Promise<string> => {
    const { nodes } = await fuxiMaster.nodes({});
    // The node with the most work, so that some work is lost.
    const [busiest] = nodes.filter(({ id }) => id !== spared).sort((a, b) => b.containers - a.containers || (a.id < b.id ? -1 : 1));
    if (!busiest) throw new Error('there is no node to kill');
    await hold(busiest.id);
    onLost(busiest.id, progress);
    return busiest.id;
  };
  return {
    onProgress(progress) {
      const { map } = progress.tasks;
      if (losing || progress.phase !== 'running' || !map || (map.done === 0 && map.running < NODES)) return;
      losing = lose(progress);
      losing.catch(() => {}); // reported by `lost`
    },
    lost: async () => losing,
  };
}
