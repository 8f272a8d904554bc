import { createFindKey, followClusterKey } from '../access-keys/client.ts';
import { systemClock } from '../base/clock.ts';
import { createLogger, type Logger } from '../base/log.ts';
import { type Loop, startLoop } from '../base/loop.ts';
import { onDemand } from '../base/on-demand.ts';
import { implement } from '../kuafu/server.ts';
import { runRole } from '../roles/client.ts';
import type { RoleConfig, RunningRole } from '../roles/config-contract.ts';
import { startPendingWork } from './background/start-work.ts';
import { OTS_SERVICE, otsService } from './contract.ts';
import type { Frontend } from './frontend.ts';
import { otsHandlers } from './handlers.ts';
import type { OtsHost } from './host.ts';
import { serveTables } from './http/server.ts';
import { followLocation, isTransientFailure, type LocationServices } from './location/follow-location.ts';
import { locationHandlers } from './location/handlers.ts';
import { otsLocationService } from './location-contract.ts';
import { reportMetrics } from './report-metrics.ts';
import { Replays } from './restore/replays.ts';
import { otsRowsService } from './rows-contract.ts';
import { rowsHandlers } from './rows-handlers.ts';
import { openItemsDatabase } from './store/open-store.ts';
import { sweep } from './store/sweep.ts';
import { workHandlers } from './work/handlers.ts';
import { otsWorkService } from './work-contract.ts';

/** Interval of the background loops, and so about how long an item stays after its TTL has passed. */
const ROUND_MS = 60_000;

/**
 * Starts the role `ots`: one frontend, which serves DynamoDB's protocol. All state is in Postgres, so any number of frontends can run. `location`
 * follows the setting that says which database stores the tables; `replays` has the temporary Postgres servers of point-in-time restores.
 */
export function startOts(
  config: RoleConfig,
  host: OtsHost,
  log: Logger = createLogger({ role: OTS_SERVICE }),
): Promise<RunningRole & { ots: string }> {
  const { cluster, dataDir, endpoint, onPortTaken, audit } = config;
  return runRole(config, { service: OTS_SERVICE, log }, async ({ nuwa, kuafu, openDatabase, openPangu, addCleanup }) => {
    const clusterKey = await followClusterKey(nuwa, addCleanup, log);
    const findKey = createFindKey(await openDatabase({ connectionsMax: 2 }), clusterKey, systemClock, config.revocations);
    const database = await openItemsDatabase(config.databaseUrl!);
    addCleanup(database.close);
    const pangu = onDemand(openPangu).get;
    const loops: Loop[] = [];
    const wakeWork = (): void => {
      for (const loop of loops) loop.wake();
    };
    const rdsTls = config.isSecure ? { caFile: config.caFile } : undefined;
    const locationServices: LocationServices = {
      cluster,
      nuwa,
      host,
      own: { db: database.db, url: config.databaseUrl! },
      rdsTls,
      log,
      pangu,
    };
    const location = await followLocation(locationServices, {
      countThrottled: (limit) => metrics.countThrottled(limit),
      onConnected: wakeWork,
    });
    addCleanup(location.stop);
    const metrics = reportMetrics(
      {
        get db() {
          return location.current.store.db;
        },
      },
      log,
    );
    addCleanup(metrics.stop);
    const replays = new Replays(host, log);
    addCleanup(() => replays.close());
    const frontend: Frontend = {
      cluster,
      get store() {
        return location.current.store;
      },
      get limits() {
        return location.current.limits;
      },
      get archive() {
        return location.current.archive;
      },
      log,
      nowMs: Date.now,
      wakeWork,
      kuafu,
      nuwa,
      pangu,
      dataDir,
      replays,
    };
    const sweepAll = async (signal: AbortSignal): Promise<void> => {
      // The cluster's own database may still have items of tables that were deleted before OTS switched to another database.
      for (const db of new Set([database.db, frontend.store.db])) await sweep(db, Date.now(), signal);
    };
    const loopOptions = { intervalMs: ROUND_MS, isTransient: isTransientFailure, clock: systemClock, log };
    loops.push(
      startLoop({ ...loopOptions, name: 'ots.start_work', firstMs: 0, round: () => startPendingWork(frontend, config.workflows!) }),
      startLoop({ ...loopOptions, name: 'ots.sweep', round: sweepAll }),
    );
    addCleanup(() => Promise.all(loops.map((loop) => loop.stop())));
    const served = await serveTables({ ...endpoint, onPortTaken, frontend, findKey, audit, measure: metrics.measure });
    addCleanup(() => served.stop());
    log.info({ endpoint: served.url }, 'ots.listening');
    return {
      implementations: [
        implement(otsService, otsHandlers(frontend, audit)),
        implement(otsWorkService, workHandlers(frontend)),
        implement(otsRowsService, rowsHandlers(frontend)),
        implement(otsLocationService, locationHandlers(locationServices, location, audit)),
      ],
      begin: () => ({ ots: served.url }),
    };
  });
}
