import { systemRandom } from '../../services/base/random.ts';
import { type PickedCopy, pickCopy, splitByFreeSpace } from '../../services/pangu/core/pick-copy.ts';
import type { WorkStep } from '../../services/pangu/work-contract.ts';
import { describeWaiting, MOVE_TIMEOUT_MS, runStep, type StepRequest } from './run-step.ts';
import type { PanguServices } from './services.ts';

/** Number of under-replicated ("lacking") chunks listed at a time. */
const LIST_LIMIT = 1_000;
/** Duration of the repair claim, a lease that keeps the masters' own control loop from copying replicas. It is renewed every 20 s. */
export const CLAIM_MS = 60_000;
const CLAIM_RENEW_MS = 20_000;

/** One step of re-replicating chunks, fewest replicas first. A retry continues with those still missing. The outcome `gone` means nothing to do. */
export function createRepairStep({ panguMaster }: PanguServices) {
  return async function repairStep(
    request: Omit<StepRequest, 'bytesPerSecond'> & { holder: string; bytesPerSecond?: number },
  ): Promise<WorkStep> {
    const { holder } = request;
    const settings = await panguMaster.healingSettings({});
    const { claim } = await panguMaster.claimRepair({ holder, forMs: CLAIM_MS });
    if (claim && claim.holder !== holder) return reportWaiting(panguMaster, `${claim.holder} is already repairing`);
    const renewalTimer = setInterval(() => void panguMaster.claimRepair({ holder, forMs: CLAIM_MS }).catch(() => {}), CLAIM_RENEW_MS);
    const waiting = new Map<string, number>();
    try {
      return await runStep({ ...request, bytesPerSecond: request.bytesPerSecond ?? settings.repairBytesPerSecond }, async (step) => {
        for (let copied = 1; copied > 0 && step.canContinue(); ) {
          const before = step.total.replicas;
          waiting.clear();
          await repairPage(step);
          copied = step.total.replicas - before;
        }
        const { chunks, bytes } = await panguMaster.lacking({ limit: 1 });
        const done = chunks === 0;
        return { ...step.total, replicasLeft: chunks, bytesLeft: bytes, done, waiting: done ? '' : describeWaiting(waiting) };
      });
    } finally {
      clearInterval(renewalTimer);
    }

    async function repairPage(step: Parameters<Parameters<typeof runStep>[1]>[0]): Promise<void> {
      const [{ lacking }, { servers }] = await Promise.all([panguMaster.lacking({ limit: LIST_LIMIT }), panguMaster.servers({})]);
      const nodes = servers.filter(({ up }) => up).map(({ node: id, rack, freeBytes, draining }) => ({ id, rack, freeBytes, draining }));
      const { fitting: left, short } = splitByFreeSpace(lacking, nodes);
      if (short.length > 0) waiting.set('no chunk server has enough space', short.length);
      const atOnce = Math.floor((nodes.length * settings.copiesPerNode) / 2);
      const busy = new Map<string, number>();
      const countBusy = ({ source, to }: PickedCopy, change: 1 | -1): void => {
        for (const node of [source, to]) busy.set(node, (busy.get(node) ?? 0) + change);
      };
      const running = new Set<Promise<void>>();
      const copy = async ({ chunk, length, source, to }: PickedCopy): Promise<void> => {
        if (!(await step.admit(length))) return;
        const { outcome, reason = outcome } = await panguMaster.replicate(
          { chunk, source, to, bytesPerSecond: step.ratePerCopy(atOnce) },
          { timeoutMs: MOVE_TIMEOUT_MS },
        );
        if (outcome === 'done') step.countCopied(length);
        else if (outcome !== 'gone') waiting.set(reason, (waiting.get(reason) ?? 0) + 1);
      };
      while (step.canContinue()) {
        const picked = pickCopy(left, nodes, busy, settings.copiesPerNode, systemRandom);
        if (!picked && running.size === 0) break;
        if (!picked) {
          await Promise.race(running);
          continue;
        }
        left.splice(
          left.findIndex(({ chunk }) => chunk === picked.chunk),
          1,
        );
        countBusy(picked, 1);
        const copying = copy(picked).finally(() => {
          countBusy(picked, -1);
          running.delete(copying);
        });
        running.add(copying);
      }
      await Promise.all(running);
    }
  };
}

/** A step that copies nothing and only reports what is left. `why` says what it waits for. */
async function reportWaiting({ lacking }: PanguServices['panguMaster'], why: string): Promise<WorkStep> {
  const { chunks, bytes } = await lacking({ limit: 1 });
  return { replicas: 0, bytes: 0, replicasLeft: chunks, bytesLeft: bytes, done: chunks === 0, waiting: why };
}
