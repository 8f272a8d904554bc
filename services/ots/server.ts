import { createFindKey, ensureClusterKey } from '../access-keys/client.ts';
import { systemClock } from '../base/clock.ts';
import { createLogger, type Logger } from '../base/log.ts';
import { type Loop, startLoop } from '../base/loop.ts';
import { onDemand } from '../base/on-demand.ts';
import type { RoleConfig, RunningRole } from '../roles/config-contract.ts';
import { implement } from '../kuafu/server.ts';
import { runRole } from '../roles/client.ts';
import { startWantedWork } from './background/start-work.ts';
import { OTS_SERVICE, otsService } from './contract.ts';
import type { Front } from './front.ts';
import { otsHandlers } from './handlers.ts';
import { serveTables } from './http/server.ts';
import type { Machine } from './machine.ts';
import { followPlace, isPassing, type PlaceParts } from './place/follow-place.ts';
import { placeHandlers } from './place/handlers.ts';
import { otsPlaceService } from './place-contract.ts';
import { Replays } from './restore/replays.ts';
import { otsRowsService } from './rows-contract.ts';
import { rowsHandlers } from './rows-handlers.ts';
import { openItemsDatabase } from './store/open-store.ts';
import { sweep } from './store/sweep.ts';
import { watchFront } from './watch-front.ts';
import { workHandlers } from './work/handlers.ts';
import { otsWorkService } from './work-contract.ts';

/** Interval of the background work. So an item stays about this long after its TTL. */
const ROUND_MS = 60_000;

/** Starts the role `ots`. All state is in Postgres, so any number of processes can run. */
export function startOts(
  config: RoleConfig,
  machine: Machine,
  log: Logger = createLogger({ role: OTS_SERVICE }),
): Promise<RunningRole & { ots: string }> {
  const { cluster, dataDir, endpoint, onPortTaken } = config;
  return runRole(config, { service: OTS_SERVICE, log }, async ({ nuwa, kuafu, openDatabase, openPangu, closing }) => {
    const findKey = createFindKey(await openDatabase({ connectionsMax: 2 }), await ensureClusterKey(nuwa));
    const database = await openItemsDatabase(config.databaseUrl!);
    closing(database.close);
    const pangu = onDemand(openPangu).get;
    const loops: Loop[] = [];
    const wakeWork = (): void => {
      for (const loop of loops) loop.wake();
    };
    const parts: PlaceParts = { cluster, nuwa, machine, own: { db: database.db, url: config.databaseUrl! }, log, pangu };
    const place = await followPlace(parts, { countRefusal: (limit) => watched.countRefusal(limit), onConnected: wakeWork });
    closing(place.stop);
    const watched = watchFront(
      {
        get db() {
          return place.present.store.db;
        },
      },
      log,
    );
    closing(watched.stop);
    const replays = new Replays(machine, log);
    closing(() => replays.close());
    const front: Front = {
      cluster,
      get store() {
        return place.present.store;
      },
      get limits() {
        return place.present.limits;
      },
      get archive() {
        return place.present.archive;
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
      // The cluster's own database may still have items of tables that were deleted before a switch.
      for (const db of new Set([database.db, front.store.db])) await sweep(db, Date.now(), signal);
    };
    const rounds = { intervalMs: ROUND_MS, isPassing, clock: systemClock, log };
    loops.push(
      startLoop({ ...rounds, name: 'ots.start_work', firstMs: 0, round: () => startWantedWork(front, config.workflows!) }),
      startLoop({ ...rounds, name: 'ots.sweep', round: sweepAll }),
    );
    closing(() => Promise.all(loops.map((loop) => loop.stop())));
    const served = await serveTables({ ...endpoint, onPortTaken, front, findKey, measure: watched.measure });
    closing(() => served.stop());
    log.info({ endpoint: served.url }, 'ots.listening');
    return {
      implementations: [
        implement(otsService, otsHandlers(front)),
        implement(otsWorkService, workHandlers(front)),
        implement(otsRowsService, rowsHandlers(front)),
        implement(otsPlaceService, placeHandlers(parts, place)),
      ],
      begin: () => ({ ots: served.url }),
    };
  });
}
