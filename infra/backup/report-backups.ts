/** Metrics of the cluster's backups: the age of the last good one, and the intended interval. Every worker reports them. */
import { type Client, ScheduleNotFoundError } from '@temporalio/client';
import { type LastBackup, readLastBackup } from '../../services/backup/client.ts';
import { BACKUP_SCHEDULE_ID } from '../../services/backup/contract.ts';
import { BACKUP_METRICS } from '../../services/backup/metrics.ts';
import { systemClock } from '../../services/base/clock.ts';
import { messageOf } from '../../services/base/errors.ts';
import type { Logger } from '../../services/base/log.ts';
import { startLoop } from '../../services/base/loop.ts';
import { collectOnScrape, createMetrics } from '../../services/base/metrics.ts';
import type { NuwaClient } from '../../services/nuwa/contract.ts';

/** Poll interval. The alerts react only after hours, so this is often enough. */
const POLL_MS = 30_000;
/** Assumed interval when backups are made by hand. */
const INTERVAL_MS_DEFAULT = 7 * 24 * 3600_000;

export interface BackupSchedule {
  everyMs: number;
  madeAtMs: number;
}

/** The values of the backup metrics; undefined if there is neither a backup nor a schedule. */
export function backupSamples(
  last: LastBackup | undefined,
  schedule: BackupSchedule | undefined,
  nowMs: number,
): { ageSeconds: number; intervalSeconds: number; failed: number } | undefined {
  const sinceMs = last?.goodAtMs ?? schedule?.madeAtMs ?? last?.endedAtMs;
  if (sinceMs === undefined) return undefined;
  return {
    ageSeconds: Math.max(0, nowMs - sinceMs) / 1_000,
    intervalSeconds: (schedule?.everyMs ?? INTERVAL_MS_DEFAULT) / 1_000,
    failed: last && last.problem !== '' ? 1 : 0,
  };
}

export function startReportingBackups({ nuwa, client, log }: { nuwa: NuwaClient; client: Client; log: Logger }): { stop(): Promise<void> } {
  let last: LastBackup | undefined;
  let schedule: BackupSchedule | undefined;
  const metrics = createMetrics(BACKUP_METRICS);
  const names = ['ageSeconds', 'intervalSeconds', 'failed'] as const;
  const unregisterFunctions = names.map((name) =>
    collectOnScrape(metrics[name], () => {
      const samples = backupSamples(last, schedule, Date.now());
      return samples ? [{ value: samples[name] }] : [];
    }),
  );
  const round = async (): Promise<void> => {
    try {
      [last, schedule] = await Promise.all([readLastBackup(nuwa), findSchedule(client)]);
    } catch (error) {
      log.info({ error: messageOf(error) }, 'backups.not-asked');
    }
  };
  const loop = startLoop({ name: 'backups.ask', intervalMs: POLL_MS, firstMs: 0, clock: systemClock, log, round });
  return {
    stop: () => {
      for (const unregister of unregisterFunctions) unregister();
      return loop.stop();
    },
  };
}

async function findSchedule(client: Client): Promise<BackupSchedule | undefined> {
  try {
    const { spec, info, state } = await client.schedule.getHandle(BACKUP_SCHEDULE_ID).describe();
    const everyMs = spec.intervals?.[0]?.every;
    // A paused schedule counts as none: the user who paused it knows that no backups are made.
    if (everyMs === undefined || state.paused) return undefined;
    return { everyMs: Number(everyMs), madeAtMs: info.createdAt.getTime() };
  } catch (error) {
    if (error instanceof ScheduleNotFoundError) return undefined;
    throw error;
  }
}
