import { inParallel } from '../../services/base/in-parallel.ts';
import type { HeldReplica } from '../../services/pangu/master-contract.ts';
import type { WorkStep } from '../../services/pangu/work-contract.ts';
import { describeWaiting, MOVE_TIMEOUT_MS, runStep, type StepControl, type StepRequest } from './run-step.ts';
import type { PanguServices } from './services.ts';

/** More parallel moves would not help, because they all read from the disk and network of one node. */
const MOVES_AT_ONCE = 4;
const PAGE_SIZE = 200;
const PAUSE_MS = 500;

/**
 * One step of draining a node, which may be up or down: moves its replicas to other nodes until none is left or the time is over. Chunks that are
 * being written are skipped for `sealAfterMs`. Then they are sealed on this node, so that their writers continue on other nodes. Replicas of deleted
 * files are not moved: the drain waits until they are gone.
 */
export function createDrainStep({ panguMaster }: PanguServices) {
  return async function drainStep(
    request: Omit<StepRequest, 'bytesPerSecond'> & { node: string; sealAfterMs: number; bytesPerSecond?: number | undefined },
  ): Promise<WorkStep> {
    const { node, stepMs, sealAfterMs } = request;
    const bytesPerSecond = request.bytesPerSecond ?? (await panguMaster.healingSettings({})).repairBytesPerSecond;

    /** One pass over all replicas on the node. `waiting` counts those that could not move, by reason. */
    const round = async (step: StepControl) => {
      const waiting = new Map<string, number>();
      let moved = 0;
      const move = async ({ chunk, removed, length }: HeldReplica): Promise<void> => {
        if (!(await step.admit(removed ? 0 : length))) return;
        const { outcome, bytes, reason } = removed
          ? { outcome: 'awaitsDeletion' as const, bytes: 0, reason: 'belong to deleted files and will be deleted soon' }
          : await panguMaster.moveReplica(
              { chunk, from: node, seal: step.elapsedMs() >= sealAfterMs, bytesPerSecond: step.ratePerCopy(MOVES_AT_ONCE) },
              { timeoutMs: MOVE_TIMEOUT_MS },
            );
        if (outcome === 'done' || outcome === 'gone') moved++;
        else {
          const why = reason ?? 'being written to';
          waiting.set(why, (waiting.get(why) ?? 0) + 1);
        }
        if (outcome === 'done') step.countCopied(bytes);
      };
      for (let after: string | undefined, more = true; more && step.canContinue(); ) {
        const page = await panguMaster.heldReplicas({ node, limit: PAGE_SIZE, ...(after === undefined ? {} : { after }) });
        await inParallel(page.replicas, MOVES_AT_ONCE, move, step.canContinue);
        more = page.more;
        after = page.replicas.at(-1)?.chunk;
      }
      return { moved, waiting };
    };

    return runStep({ stepMs, bytesPerSecond }, async (step) => {
      for (;;) {
        const { moved, waiting } = await round(step);
        const { servers } = await panguMaster.servers({});
        const { replicas = 0, bytes = 0 } = servers.find((server) => server.node === node) ?? {};
        const done = replicas === 0;
        if (done || !step.canContinue())
          return { ...step.total, replicasLeft: replicas, bytesLeft: bytes, done, waiting: done ? '' : describeWaiting(waiting) };
        if (moved === 0) await step.sleep(PAUSE_MS);
      }
    });
  };
}
