import { inParallel } from '../../services/base/in-parallel.ts';
import { excessBytes, type HeldChunk, type Move, planBalanceMoves, targetBytesByNode } from '../../services/pangu/core/spread.ts';
import type { WorkStep } from '../../services/pangu/work-contract.ts';
import { MOVE_TIMEOUT_MS, runStep, type StepRequest } from './run-step.ts';
import type { PanguServices } from './services.ts';

/** Few parallel moves, because the cluster's normal work has priority. */
const MOVES_AT_ONCE = 4;
const PAGE = 500;
/** Maximum bytes per plan. Later moves are planned from fresh cluster state. */
const PLAN_BYTES_MAX = 4 * 1024 ** 3;

interface BalanceRequest extends Omit<StepRequest, 'bytesPerSecond'> {
  bytesPerSecond?: number;
  /** Nodes that were above their target size when the balance was planned; only these give replicas away. @default those above it now */
  givers?: string[];
}

/**
 * One step of rebalancing, which makes all nodes equally full. Lists the replicas of overfull nodes (`heldReplicas`) page by page, and plans moves
 * for a page until none of its replicas can move. The balance is done after the last page. Under-replicated (`lacking`) chunks are left to the
 * repair.
 */
export function createBalanceStep({ panguMaster }: PanguServices) {
  return async function balanceStep(request: BalanceRequest): Promise<WorkStep> {
    const allowedSources = request.givers && new Set(request.givers);
    const bytesPerSecond = request.bytesPerSecond ?? (await panguMaster.healingSettings({})).repairBytesPerSecond;
    /** Paging cursor in each source node's list of replicas; undefined after the last page. */
    const cursors = new Map<string, string | undefined>();
    const loadNodes = async () => {
      const [{ servers }, { bytes: missingBytes }] = await Promise.all([panguMaster.servers({}), panguMaster.lacking({ limit: 1 })]);
      const nodes = servers
        .filter(({ up, draining }) => up && !draining)
        .map(({ node: id, rack, bytes, freeBytes }) => ({ id, rack, bytes, freeBytes }));
      const targets = targetBytesByNode(nodes, missingBytes);
      const sources = nodes.filter(({ id, bytes }) => bytes > targets.get(id)! && allowedSources?.has(id) !== false).map(({ id }) => id);
      return { nodes, missingBytes, left: excessBytes(nodes, missingBytes), givers: sources };
    };
    const readNextPages = async (sources: readonly string[]) => {
      const pages = await Promise.all(
        sources
          .filter((id) => !cursors.has(id) || cursors.get(id) !== undefined)
          .map(async (id) => ({ id, ...(await panguMaster.heldReplicas({ node: id, after: cursors.get(id), limit: PAGE })) })),
      );
      const movable = pages
        .flatMap(({ replicas }) => replicas)
        .filter(({ state, removed, lacking }) => state === 'sealed' && !removed && !lacking);
      const replicas: HeldChunk[] = [...new Map(movable.map((replica) => [replica.chunk, replica])).values()];
      const advance = (): void => {
        for (const { id, replicas, more } of pages) cursors.set(id, more ? replicas.at(-1)!.chunk : undefined);
      };
      return { replicas, advance, over: pages.length === 0 };
    };

    return runStep({ stepMs: request.stepMs, bytesPerSecond }, async (step) => {
      const moved = new Set<string>();
      const arrived: NonNullable<WorkStep['arrived']> = {};
      const move = async ({ chunk, from, to, length }: Move): Promise<void> => {
        moved.add(chunk);
        if (!(await step.admit(length))) return;
        const { outcome, bytes } = await panguMaster.moveReplica(
          { chunk, from, to, bytesPerSecond: step.ratePerCopy(MOVES_AT_ONCE) },
          { timeoutMs: MOVE_TIMEOUT_MS },
        );
        if (outcome !== 'done') return;
        step.countCopied(bytes);
        const before = arrived[to] ?? { replicas: 0, bytes: 0 };
        arrived[to] = { replicas: before.replicas + 1, bytes: before.bytes + bytes };
      };
      for (;;) {
        const { nodes, missingBytes, left, givers: sources } = await loadNodes();
        const progress = { replicasLeft: 0, bytesLeft: left, waiting: '', arrived };
        if (left === 0) return { ...step.total, ...progress, done: true };
        if (!step.canContinue()) return { ...step.total, ...progress, done: false };
        const { replicas, advance, over } = await readNextPages(sources);
        // All pages are read: the remaining difference is less than half a chunk per node, or no other node can take the replicas.
        if (over) return { ...step.total, ...progress, bytesLeft: 0, done: true };
        const before = step.total.replicas;
        const moves = planBalanceMoves({ nodes, replicas, missingBytes, moved, givers: allowedSources, bytesMax: PLAN_BYTES_MAX });
        await inParallel(moves, MOVES_AT_ONCE, move, step.canContinue);
        if (step.total.replicas === before) advance();
      }
    });
  };
}
