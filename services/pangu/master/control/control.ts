/**
 * Pangu's control loop: the tasks that only one master may run at a time. Nuwa elects this master (`/pangu/control`), and a row in the database
 * fences it (fence.ts). All state is in the database, so another master can continue. Each decision is checked again under the chunk's lock before it
 * is applied. The tasks:
 * - `mark` advances the storage mark, by which a database that was restored from an older copy is detected.
 * - `watch` detects missing chunk servers, and `check` examines those that have come back.
 * - `mend` repairs chunks with too few replicas (`lacking`), too many (`over`), or replicas in too few racks (`crowded`).
 * - `sweep` compares the disks with the database.
 */
import { sql } from 'drizzle-orm';
import { systemClock } from '../../../base/clock.ts';
import { isDatabaseUnavailable } from '../../../base/database.ts';
import { messageOf } from '../../../base/errors.ts';
import { inParallel } from '../../../base/in-parallel.ts';
import { startLoop } from '../../../base/loop.ts';
import { pause } from '../../../base/pause.ts';
import type { NuwaClient } from '../../../nuwa/contract.ts';
import { RateLimiter } from '../../core/pace.ts';
import type { MasterContext } from '../context.ts';
import { readRepairSettings } from '../settings.ts';
import { ReturnedServerChecker } from './check-returned.ts';
import { repairClaim } from './claim.ts';
import type { ControlContext } from './context.ts';
import { ControlLost, takeControl } from './fence.ts';
import { markStorage, type StorageMismatches } from './mark-storage.ts';
import { watchNodes } from './missing-nodes.ts';
import { repairChunks } from './repair-chunks.ts';
import { repairMetrics } from './repair-metrics.ts';
import { findReplicationProblems } from './replication-problems.ts';
import { spreadOverRacks } from './spread-over-racks.ts';
import { sweepDisks, type UnknownFileTimes } from './sweep.ts';
import { removeSurplusReplicas } from './trim.ts';
import { recordUnderReplication } from './under-replication.ts';

export interface ControlOptions {
  /** Interval between checks for missing servers. @default 1_000 */
  watchMs?: number;
  /** Interval between checks for missing replicas. @default 5_000 */
  repairMs?: number;
  /** Interval at which the storage mark's generation grows. A database restored from a copy older than this is detected. @default 60_000 */
  markMs?: number;
}

export const CONTROL_PATH = '/pangu/control';

/** Maximum number of chunks that one query finds for repair. Copying that many takes at least some seconds, far longer than the query. */
const BATCH = 2_000;
/** The pause between repair queries is at least this many times a query's duration, so that they use at most a twentieth of one core. */
const PAUSE_FACTOR = 19;
const RETRY_MS = 1_000;
const TRIM_MS = 5_000;
const TRIMS_AT_ONCE = 4;

/** `connect` creates a new Nuwa client for each candidacy, because control is bound to a session, and an expired session cannot be reused. */
export function startControl(
  context: MasterContext,
  { name, connect }: { name: string; connect: () => Promise<NuwaClient> },
  { watchMs = 1_000, repairMs = 5_000, markMs = 60_000 }: ControlOptions = {},
): { stop(): Promise<void> } {
  const { log } = context;
  const stopping = new AbortController();
  const run = async (): Promise<void> => {
    while (!stopping.signal.aborted) {
      let nuwa: NuwaClient | undefined;
      try {
        nuwa = await connect();
        const leadership = await nuwa.elect(CONTROL_PATH, Buffer.from(name), { signal: stopping.signal });
        const lost = new AbortController();
        const ending = AbortSignal.any([stopping.signal, leadership.lost, lost.signal]);
        const holder = `${name}/${leadership.token}`;
        try {
          await takeControl(context.db, holder);
          repairMetrics.controls.set(1);
          log.info({ holder }, 'control.taken');
          const control: ControlContext = { ...context, holder, ending, repairSettings: () => readRepairSettings(context.db) };
          const tasks = controlTasks(control, { watchMs, repairMs, markMs });
          await Promise.all(tasks.map((duty) => repeat(control, duty, () => lost.abort())));
        } finally {
          resetControlMetrics();
          log.info({ holder }, 'control.left');
        }
      } catch (error) {
        if (stopping.signal.aborted) return;
        log[isDatabaseUnavailable(error) ? 'info' : 'warn']({ error: messageOf(error) }, 'control.failed');
        await pause(RETRY_MS, stopping.signal);
      } finally {
        // This ends its session, so that another master can take control.
        await nuwa?.close().catch(() => {});
      }
    }
  };
  const running = run();
  return {
    stop: () => {
      stopping.abort();
      return running;
    },
  };
}

/** Resets the metrics that only the master in control reports. */
function resetControlMetrics(): void {
  repairMetrics.controls.set(0);
  repairMetrics.nodesMissed.reset();
  repairMetrics.lackingBytes.reset();
  repairMetrics.unknownChunks.reset();
  repairMetrics.storageMisfits.reset();
}

/** While no chunk server is missing and the same ones are up, `watch` reads the database only once in this many rounds. */
const STABLE_ROUNDS = 10;

interface ControlTask {
  name: string;
  /** @returns the pause until the next run */
  run(): Promise<number>;
}

function controlTasks(control: ControlContext, { watchMs, repairMs, markMs }: Required<ControlOptions>): ControlTask[] {
  const pace = new RateLimiter(Number.POSITIVE_INFINITY);
  const unknownFiles: UnknownFileTimes = new Map();
  let sweptAtMs = Number.NEGATIVE_INFINITY;
  let mismatches: StorageMismatches | undefined;
  let stable = { up: '', untilMs: 0 };
  return [
    {
      name: 'mark',
      run: async () => {
        mismatches = await markStorage(control);
        return markMs;
      },
    },
    {
      name: 'watch',
      run: async () => {
        const up = control.chunkServers
          .list()
          .map(({ id }) => id)
          .join();
        if (up === stable.up && performance.now() < stable.untilMs) return watchMs;
        stable = { up, untilMs: (await watch(control)) > 0 ? 0 : performance.now() + STABLE_ROUNDS * watchMs };
        return watchMs;
      },
    },
    {
      name: 'mend',
      run: async () => {
        const { worked, lookMs: queryMs } = await repairOnce(control, pace);
        return worked ? 0 : Math.max(repairMs, queryMs * PAUSE_FACTOR);
      },
    },
    ...[new ReturnedServerChecker('random'), new ReturnedServerChecker('sealed')].map((returned) => ({
      name: 'check',
      run: async () => {
        if (mismatches) await returned.check(control, mismatches);
        return repairMs;
      },
    })),
    {
      name: 'sweep',
      run: async () => {
        // Read the setting each time, so that a new interval takes effect soon.
        const { sweepMs } = await control.repairSettings();
        if (!mismatches) return watchMs;
        if (performance.now() < sweptAtMs + sweepMs) return Math.min(sweepMs, repairMs);
        await sweepOnce(control, unknownFiles, mismatches);
        sweptAtMs = performance.now();
        return watchMs;
      },
    },
  ];
}

/** Repeats a task until control ends. If another master has taken control, `onLost` ends all tasks. After any other failure, the task is retried. */
function repeat({ ending, log }: ControlContext, { name, run }: ControlTask, onLost: () => void): Promise<void> {
  const round = async (): Promise<number> => {
    try {
      return await run();
    } catch (error) {
      if (!(error instanceof ControlLost)) throw error;
      log.warn({ duty: name, error: error.message }, 'control.lost');
      onLost();
      return RETRY_MS;
    }
  };
  const timing = { intervalMs: RETRY_MS, firstMs: 0, clock: systemClock, signal: ending };
  return startLoop({ name: 'control.duty', ...timing, log: log.child({ duty: name }), isTransient: isDatabaseUnavailable, round }).ended;
}

/** @returns how many chunk servers are missing */
async function watch(control: ControlContext): Promise<number> {
  await watchNodes(control);
  const [missed] = (await control.db.execute(
    sql`select count(*) filter (where dead_at is null)::int as away, count(dead_at)::int as dead from pangu.nodes`,
  )) as unknown as { away: number; dead: number }[];
  repairMetrics.nodesMissed.set({ state: 'away' }, missed!.away);
  repairMetrics.nodesMissed.set({ state: 'dead' }, missed!.dead);
  return missed!.away + missed!.dead;
}

async function repairOnce(control: ControlContext, pace: RateLimiter): Promise<{ worked: boolean; lookMs: number }> {
  const startedMs = performance.now();
  const { lacking, lackingChunks, lackingBytes, over, crowded } = await findReplicationProblems(control, BATCH);
  const queryMs = performance.now() - startedMs;
  repairMetrics.lackingBytes.set(lackingBytes);
  await recordUnderReplication(control.db, { chunks: lackingChunks, bytes: lackingBytes, atMs: Date.now() });
  const hasRepairWorkflow = lacking.length > 0 && (await repairClaim(control.db)) !== undefined;
  const { made } = hasRepairWorkflow ? { made: 0 } : await repairChunks(control, lacking, pace);
  const trimmed = await removeSurplus(control, over);
  // Spread replicas over racks only when no repair is pending.
  const movedApart = lacking.length === 0 ? await spreadOverRacks(control, crowded, pace) : 0;
  return { worked: trimmed > 0 || made > 0 || movedApart > 0, lookMs: queryMs };
}

/** Removes surplus replicas for a limited time, because each chunk costs a read and repairs must not wait. @returns the number removed */
async function removeSurplus(control: ControlContext, over: readonly string[]): Promise<number> {
  const untilMs = performance.now() + TRIM_MS;
  let trimmed = 0;
  await inParallel(
    over,
    TRIMS_AT_ONCE,
    async (chunk) => {
      trimmed += await removeSurplusReplicas(control, chunk);
    },
    () => !control.ending.aborted && performance.now() < untilMs,
  );
  repairMetrics.replicasTrimmed.inc(trimmed);
  return trimmed;
}

async function sweepOnce(control: ControlContext, unknownFiles: UnknownFileTimes, mismatches: StorageMismatches): Promise<void> {
  const { ledgerKeepMs } = await control.repairSettings();
  const { orphans, lost } = await sweepDisks(control, unknownFiles, mismatches);
  repairMetrics.orphansRemoved.inc(orphans);
  if (orphans + lost > 0) control.log.info({ orphans, lost }, 'disks.swept');
  await control.db.execute(sql`delete from pangu.ledger where at < now() - make_interval(secs => ${ledgerKeepMs / 1000})`);
}
