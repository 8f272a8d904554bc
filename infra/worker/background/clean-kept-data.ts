/** A loop of each worker: expires kept outputs, and keeps all kept data within its budget. */

import type { Client } from '@temporalio/client';
import { groupOf } from '../../../activities/fuxi/repository/context.ts';
import { systemClock } from '../../../services/base/clock.ts';
import { isDatabaseUnavailable } from '../../../services/base/database.ts';
import { hasCode, ignoreCodes, messageOf } from '../../../services/base/errors.ts';
import type { Logger } from '../../../services/base/log.ts';
import { type Loop, startLoop } from '../../../services/base/loop.ts';
import { collectOnScrape, createMetrics } from '../../../services/base/metrics.ts';
import { orAborted } from '../../../services/base/within.ts';
import { firstNameOf } from '../../../services/fuxi/core/document/job-names.ts';
import { keptDirectoryOf } from '../../../services/fuxi/core/reuse/kept-outputs.ts';
import { readOpenRuns } from '../../../services/lineage/runs.ts';
import type { Masters } from '../../../services/pangu/client/masters.ts';
import { PANGU_KEPT_METRICS } from '../../../services/pangu/metrics.ts';
import { isFreeing } from '../../kept/budget.ts';
import type { KeptServices } from '../../kept/items.ts';
import { limitKept } from '../../kept/limit-kept.ts';
import { expireKeptOutputs } from '../../kept/outputs.ts';
import type { Space } from '../../kept/space.ts';
import { localDevices, sumSpace, withKept } from '../../kept/space.ts';
import { clientSchedules, jobSchedules } from '../../temporal/job-schedules.ts';

const POLL_MS = 10_000;
/** The pause is at least this many times the duration of a round, unless that would let the report expire. */
const PAUSE_FACTOR = 20;
const PAUSE_MS_MAX = 60_000;
const EXPIRE_EVERY_MS = 600_000;
/** Longer than a node takes to restart. */
const SETTLE_MS = 30_000;

interface Options extends KeptServices {
  panguMaster: Pick<Masters, 'setKeptSpace'>;
  /** All nodes run on this host. */
  isLocal: boolean;
  client: Pick<Client, 'schedule'>;
  log: Logger;
}

/** Undefined while Temporal is unavailable. Nothing expires then, but the budget still holds. */
async function scheduledDirectories(client: Options['client'], log: Logger): Promise<Set<string> | undefined> {
  try {
    const schedules = [...(await jobSchedules(client)), ...(await clientSchedules(client))];
    return new Set(schedules.map(({ document }) => keptDirectoryOf({ name: firstNameOf(document), quotaGroup: groupOf(document) })));
  } catch (error) {
    log.info({ error: messageOf(error) }, 'kept.schedules-not-listed');
    return undefined;
  }
}

export function startCleaningKeptData(services: Options): Pick<Loop, 'stop'> {
  const { pangu, db, log } = services;
  let [space, expiredAtMs, nodes] = [undefined as Space | undefined, Date.now(), { names: '', sinceMs: 0 }];
  async function round(): Promise<number> {
    if (Date.now() - expiredAtMs > EXPIRE_EVERY_MS) {
      expiredAtMs = Date.now();
      const scheduled = await scheduledDirectories(services.client, log);
      if (scheduled) await expireKeptOutputs({ ...services, nowMs: expiredAtMs, scheduled });
      if (db) await readOpenRuns(db, services.isRunning);
    }
    const nowMs = Date.now();
    const measured = sumSpace(await pangu.space(), services.isLocal ? localDevices : undefined);
    const names = measured.nodes.flatMap(({ node, up }) => (up ? node : [])).join();
    if (names !== nodes.names) nodes = { names, sinceMs: nowMs };
    const kept = await limitKept(services, measured, { isSettled: nowMs - nodes.sinceMs >= SETTLE_MS });
    await services.panguMaster.setKeptSpace(kept).catch(ignoreCodes('Unimplemented'));
    space = withKept(measured, kept.bytes);
    return isFreeing({ evicted: kept.evicted, nowMs })
      ? POLL_MS
      : Math.min(PAUSE_MS_MAX, Math.max(POLL_MS, PAUSE_FACTOR * (Date.now() - nowMs)));
  }

  const metrics = createMetrics(PANGU_KEPT_METRICS);
  const collectors = [
    collectOnScrape(metrics.liveBytes, () => (space ? [{ value: space.liveBytes! }] : [])),
    collectOnScrape(metrics.keptBytes, () => Object.entries(space?.keptBytes ?? {}).map(([kind, value]) => ({ labels: { kind }, value }))),
  ];
  const isTransient = (error: unknown): boolean => isDatabaseUnavailable(error) || hasCode(error, 'Unavailable', 'DeadlineExceeded');
  // A round that waits for Pangu must not hold up the worker's stop.
  const stoppable = (signal: AbortSignal): Promise<number> => orAborted(round(), signal);
  const loop = startLoop({ name: 'kept.clean', intervalMs: POLL_MS, isTransient, clock: systemClock, log, round: stoppable });
  return {
    stop() {
      for (const unregister of collectors) unregister();
      return loop.stop();
    },
  };
}
