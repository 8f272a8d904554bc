import { setTimeout as delay } from 'node:timers/promises';
import type { Registry } from 'prom-client';
import { messageOf } from '../base/errors.ts';
import type { Logger } from '../base/log.ts';
import { measureRequests } from '../base/measure-requests.ts';
import { collectOnScrape, createMetrics, processRegistry } from '../base/metrics.ts';
import type { Limit } from './contract.ts';
import { OTS_METRICS } from './metrics.ts';
import { readTableGauges, TABLE_GAUGES, type TableGauges } from './read-gauges.ts';
import type { Store } from './store/open-store.ts';

/** How long a scrape waits for Postgres. It then omits the table gauges, because the request metrics matter most when Postgres hangs. */
const WAIT_MS = 2_000;

export interface FrontendMetrics {
  measure: ReturnType<typeof measureRequests>;
  countThrottled(limit: Limit): void;
  stop(): void;
}

/** Reports an OTS server's metrics. Table gauges are read from the database at each scrape, and are missing while it is unavailable. */
export function reportMetrics(store: Pick<Store, 'db'>, log: Logger, registry: Registry = processRegistry): FrontendMetrics {
  const metrics = createMetrics(OTS_METRICS, registry);
  /** The read in flight, shared by all gauges of a scrape, and by later scrapes while it hangs. */
  let reading: Promise<TableGauges | undefined> | undefined;
  const read = async (): Promise<TableGauges | undefined> => {
    try {
      return await readTableGauges(store.db, Date.now());
    } catch (error) {
      log.warn({ error: messageOf(error) }, 'metrics.not_read');
      return undefined;
    }
  };
  const gauges = (): Promise<TableGauges | undefined> => {
    reading ??= read().finally(() => {
      reading = undefined;
    });
    return Promise.race([reading, delay(WAIT_MS, undefined, { ref: false })]);
  };
  const stops = TABLE_GAUGES.map((name) => collectOnScrape<string>(metrics[name], async () => (await gauges())?.[name] ?? []));
  return {
    measure: measureRequests(metrics),
    countThrottled: ({ kind, name }) => metrics.limited.inc({ kind, name }),
    stop() {
      for (const stop of stops) stop();
    },
  };
}
