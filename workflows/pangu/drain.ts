/**
 * Empties nodes so that they can be switched off. They get no new data, and each replica is copied to another node before the old one is deleted. At the end
 * no data depends on the nodes, and they still accept no new data. If the drain is cancelled, they accept new data again, and moved replicas stay where they
 * are. A node that is down can be drained too: its chunks are copied from other replicas.
 */
import type { WorkResult } from '../../services/pangu/work-contract.ts';
import { shortActivities, stepActivities, WorkRun } from './work-run.ts';

/** Writers may continue with their open chunks on a draining node for this long. A chunk of 64 MiB takes seconds. */
const OPEN_CHUNKS_MS = 15_000;
const UNDO_TRIES = 5;

export async function panguDrain(document: unknown): Promise<WorkResult> {
  const run = new WorkRun('drain', document);
  const liveNodes = (): string[] => run.state.plan!.nodes.filter(({ up }) => up).map(({ id }) => id);

  const drain = async (node: string, sealAtMs: number): Promise<void> => {
    for (let count = 1; ; count++) {
      const { done } = await run.step(node, (stepMs) => {
        const { rate: bytesPerSecond } = run.state;
        const sealAfterMs = Math.max(0, sealAtMs - Date.now());
        const nodeRate = bytesPerSecond === undefined ? undefined : Math.max(1, Math.floor(bytesPerSecond / run.work.nodes.length));
        return stepActivities.drainStep.executeWithOptions({ summary: `copy replicas of ${node} to other nodes, step ${count}` }, [
          { node, stepMs, sealAfterMs, bytesPerSecond: nodeRate },
        ]);
      });
      if (done) return;
    }
  };
  const body = async (): Promise<'done'> => {
    // Mark all nodes before any replica moves, so that replicas do not move from one drained node to another.
    await Promise.all(
      liveNodes().map((node) =>
        shortActivities.setDraining.executeWithOptions({ summary: `${node} accepts no new data` }, [{ node, draining: true }]),
      ),
    );
    const sealAtMs = Date.now() + OPEN_CHUNKS_MS;
    await Promise.all(run.work.nodes.map((node) => drain(node, sealAtMs)));
    return 'done';
  };
  const undo = async (): Promise<void> => {
    if (!run.state.plan) return;
    // A node that has failed meanwhile must not block the undo. It keeps its draining state until an administrator changes it.
    const options = (node: string) => ({ summary: `${node} accepts new data again`, retry: { maximumAttempts: UNDO_TRIES } });
    await Promise.allSettled(
      liveNodes().map((node) => shortActivities.setDraining.executeWithOptions(options(node), [{ node, draining: false }])),
    );
  };
  return run.main(body, { undo });
}
