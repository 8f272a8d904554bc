import { systemClock } from '../../base/clock.ts';
import { newId } from '../../base/ids.ts';
import type { Logger } from '../../base/log.ts';
import { startLoop, UNTIL_WOKEN_MS } from '../../base/loop.ts';
import { LOAD_PATH, type RouterLoad } from '../../dayu/scaling-contract.ts';
import type { NuwaClient } from '../../nuwa/contract.ts';
import type { Service, Services } from '../core/services.ts';
import { writeReport } from './write-report.ts';

const REPORT_EVERY_MS = 2_000;
/** TTL of a report, so that a dead router's report disappears. */
const REPORT_TTL_MS = 10_000;
/** Minimum window for a meaningful request rate. */
const RATE_MS_MIN = 1_000;

export interface LoadReporter {
  /** Reports at once that a request waits for the first instance of a service. */
  onRequestWaiting(service: Service): void;
  /** Call this when the set of autoscaled services may have changed. */
  onServicesChanged(): void;
  stop(): Promise<void>;
}

/** Publishes in Nuwa, for Dayu's autoscaler, the requests in flight (`underWay`) and per second of each service that scales on requests. */
export function reportLoad(nuwa: Pick<NuwaClient, 'set' | 'create'>, { services, log }: { services: Services; log: Logger }): LoadReporter {
  const path = `${LOAD_PATH}/${newId('router')}`;
  const seen = new Map<Service, { atMs: number; requests: number; perSecond: number; underWay: number }>();
  const round = async (): Promise<number> => {
    const load: RouterLoad = {};
    const nowMs = performance.now();
    for (const service of services.scaled()) {
      const { application, role, requests, open } = service;
      const last = seen.get(service) ?? { atMs: nowMs, requests, perSecond: 0, underWay: 0 };
      const ms = nowMs - last.atMs;
      const next = ms < RATE_MS_MIN ? last : { atMs: nowMs, requests, perSecond: ((requests - last.requests) * 1_000) / ms };
      seen.set(service, { ...last, ...next, underWay: open });
      load[application] = { ...load[application], [role]: { underWay: open, perSecond: seen.get(service)!.perSecond } };
    }
    if (Object.keys(load).length === 0) return UNTIL_WOKEN_MS;
    await writeReport(nuwa, path, load, REPORT_TTL_MS);
    return REPORT_EVERY_MS;
  };
  const loop = startLoop({ name: 'load', intervalMs: REPORT_EVERY_MS, clock: systemClock, log, round });
  return {
    onRequestWaiting(service) {
      if (service.isScaled && !seen.get(service)?.underWay) loop.wake();
    },
    onServicesChanged: loop.wake,
    stop: () => loop.stop(),
  };
}
