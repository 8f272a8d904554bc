/**
 * Compares the replicas that the database records for this chunk server (`heldChunks`) with its disks, and reports missing ones: at startup, after a
 * disk failure, and at intervals. Masters then replace these replicas elsewhere. The server fetches the rows page by page instead of sending a list
 * of its chunks, so nothing is kept in memory: a million chunks cost a million file lookups, spread over 15 minutes. The opposite case, a chunk file
 * without a row, is found by the masters (`list`).
 */
import type { Clock } from '../../../base/clock.ts';
import type { Logger } from '../../../base/log.ts';
import { type Loop, startLoop } from '../../../base/loop.ts';
import type { ServiceClient } from '../../../kuafu/contract.ts';
import type { MasterContract } from '../../master-contract.ts';
import type { ChunkStore } from '../chunk-store.ts';

export interface ReportChunksOptions {
  /** @default 1_800_000 */
  intervalMs?: number;
  /** Delay from the start to the first report. @default 5_000 */
  firstMs?: number;
  /** Pause between pages, except right after a disk failure. @default 1_000 */
  pauseMs?: number;
  /** Grace period after startup in which a missing disk may still be mounted; its chunks are not reported as lost yet. @default 600_000 */
  missingGraceMs?: number;
}

const PAGE = 1_000;
/** Parallel lookups. They share a few threads with all other file operations. */
const CONCURRENCY = 4;

export interface ReportChunksContext {
  node: string;
  store: ChunkStore;
  masters: ServiceClient<MasterContract>;
  clock: Clock;
  log: Logger;
}

export function startReportingChunks(context: ReportChunksContext, options: ReportChunksOptions = {}): Loop {
  const { intervalMs = 1_800_000, firstMs = 5_000, pauseMs = 1_000, missingGraceMs = 600_000 } = options;
  const { store, clock, log } = context;
  const graceEndsMs = clock.monotonicMs() + missingGraceMs;
  let urgent = false;
  const loop = startLoop({
    name: 'chunks.report',
    intervalMs,
    firstMs,
    clock,
    log,
    round: async (signal) => {
      const isUrgentRound = urgent;
      urgent = false;
      const graceMs = graceEndsMs - clock.monotonicMs();
      // If one disk failed and another is missing, it is unknown which had a chunk. So a disk failure also ends the grace period.
      if (!isUrgentRound && store.disks.isMissingSome && graceMs > 0) {
        void clock.sleep(graceMs, signal, { ref: false }).then(loop.wake, () => {});
        return;
      }
      try {
        await reportOnce(context, isUrgentRound ? 0 : pauseMs, signal);
      } catch (error) {
        urgent ||= isUrgentRound;
        throw error;
      }
    },
  });
  store.disks.onFailed(() => {
    urgent = true;
    loop.wake();
  });
  return loop;
}

export async function reportOnce(
  { node, store, masters, clock, log }: ReportChunksContext,
  pauseMs: number,
  signal: AbortSignal,
): Promise<void> {
  for (let after: string | undefined; ; ) {
    const { chunks, more } = await masters.heldChunks({ node, after, limit: PAGE });
    const lost = await missingOf(store, chunks);
    if (lost.length > 0) {
      await masters.reportReplicas({ node, lost, bad: [] });
      log.warn({ chunks: lost.length }, 'chunks.lost');
    }
    if (!more) return;
    after = chunks.at(-1);
    await clock.sleep(pauseMs, signal);
  }
}

async function missingOf(store: ChunkStore, chunks: readonly string[]): Promise<string[]> {
  const missing: string[] = [];
  for (let at = 0; at < chunks.length; at += CONCURRENCY) {
    const some = chunks.slice(at, at + CONCURRENCY);
    const isMissing = await Promise.all(some.map((chunk) => store.isMissing(chunk)));
    missing.push(...some.filter((_, i) => isMissing[i]));
  }
  return missing;
}
