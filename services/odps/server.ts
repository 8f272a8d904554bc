import { availableParallelism } from 'node:os';
import { createFindKey, followClusterKey } from '../access-keys/client.ts';
import { systemClock } from '../base/clock.ts';
import { isDatabaseUnavailable } from '../base/database.ts';
import { newId } from '../base/ids.ts';
import { createLogger, type Logger } from '../base/log.ts';
import { startLoop } from '../base/loop.ts';
import { createMetrics } from '../base/metrics.ts';
import { connectObjects } from '../datasets/client.ts';
import { countCores, queryLimit } from '../fuxi/client.ts';
import { implement } from '../kuafu/server.ts';
import { OSS_SERVICE } from '../oss/contract.ts';
import { ossFilesService } from '../oss/files-contract.ts';
import { runRole } from '../roles/client.ts';
import type { RoleConfig, RunningRole, StartRole } from '../roles/config-contract.ts';
import { queryHandlers } from './answer-queries.ts';
import { createDueTables } from './compaction/due-tables.ts';
import { ODPS_SERVICE, odpsService } from './contract.ts';
import { countReads } from './count-reads.ts';
import { createSqlEngine } from './engine/engine.ts';
import { lendFiles } from './lend-files.ts';
import { measureQueries } from './measure-queries.ts';
import { ODPS_METRICS } from './metrics.ts';
import { connectOts } from './ots/connect-ots.ts';
import { ownScratch } from './own-scratch.ts';
import { servePostgres } from './postgres/serve-postgres.ts';
import { reportUse } from './report-use.ts';
import type { OdpsSettings } from './role.ts';
import { removeOldQueries } from './stages/remove-old-queries.ts';
import { RENEW_EVERY_MS } from './store/pending-files.ts';
import { reportReaders } from './store/readers.ts';
import { removeLeftovers } from './store/remove-leftovers.ts';
import { createTableStore } from './store/table-store.ts';

/** Limit on spilled data, as a multiple of the memory limit. */
const SPILL_FACTOR = 16;
const LEFTOVERS_MS = 3_600_000;
/** A purge waits for the next report. */
const READERS_MS = 5_000;
const COMPACTION_CHECK_MS = 10_000;

export const start: StartRole = (config) => startOdps(config);

/**
 * Starts the role `odps`. Tables are in Postgres and Pangu, so any number of processes can run. One loop deletes expired table versions and old
 * queries, another renews the leases on unpublished files, a third reports its readers, and a fourth starts compactions.
 */
export function startOdps(
  config: RoleConfig,
  log: Logger = createLogger({ role: ODPS_SERVICE }),
): Promise<RunningRole & { address: string; sql: string }> {
  const { cluster, dataDir, audit, sharedDirectories = [] } = config;
  const { memoryMiB, inputMiB } = config.settings as OdpsSettings;
  return runRole(config, { service: ODPS_SERVICE, log }, async ({ nuwa, kuafu, openDatabase, openPangu, addCleanup }) => {
    const [db, pangu] = [await openDatabase(), await openPangu()];
    const leftovers = startLoop({
      name: 'odps.leftovers',
      intervalMs: LEFTOVERS_MS,
      isTransient: isDatabaseUnavailable,
      clock: systemClock,
      log,
      round: async () => {
        await removeLeftovers(db, pangu, Date.now());
        await removeOldQueries(pangu, Date.now());
      },
    });
    addCleanup(() => leftovers.stop());
    const store = createTableStore(db, pangu);
    const sweeping = startLoop({
      name: 'odps.pending-files',
      intervalMs: RENEW_EVERY_MS,
      isTransient: isDatabaseUnavailable,
      clock: systemClock,
      log,
      round: () => store.sweep(),
    });
    addCleanup(() => sweeping.stop());
    const dueTables = createDueTables(db);
    const compacting = startLoop({
      name: 'odps.compaction',
      intervalMs: COMPACTION_CHECK_MS,
      isTransient: isDatabaseUnavailable,
      clock: systemClock,
      log,
      round: async () => {
        for (const table of await dueTables()) await (await config.workflows!()).startCompaction(table);
      },
    });
    addCleanup(() => compacting.stop());
    const metrics = createMetrics(ODPS_METRICS);
    const measure = measureQueries(metrics);
    const spillMiB = SPILL_FACTOR * memoryMiB;
    const engine = await createSqlEngine({
      cluster,
      storage: countReads({ pangu, objects: async () => connectObjects(kuafu, cluster) }, (bytes) => metrics.readBytes.inc(bytes)),
      files: { pangu, objects: kuafu.service(ossFilesService, `nuwa://${cluster}/${OSS_SERVICE}/`), sharedDirectories },
      store,
      ots: connectOts({ cluster, nuwa, kuafu }),
      scratchDirectory: await ownScratch(dataDir),
      memoryMiB,
      spillMiB,
      threads: availableParallelism(),
      inputBytesMax: inputMiB * 2 ** 20,
      limitOf: (group) => queryLimit(nuwa, group),
      countCores: (size) => countCores(nuwa, size),
      workflows: config.workflows!,
      identity: config.identity,
    });
    addCleanup(() => engine.close());
    const holder = newId('reader');
    const reporting = startLoop({
      name: 'odps.readers',
      intervalMs: READERS_MS,
      firstMs: 0,
      isTransient: isDatabaseUnavailable,
      clock: systemClock,
      log,
      round: () => reportReaders(db, holder, engine.busyMs()),
    });
    addCleanup(() => reporting.stop());
    const findUser = createFindKey(db, await followClusterKey(nuwa, addCleanup, log), systemClock, config.revocations);
    const postgres = await servePostgres({ ...config.endpoint, onPortTaken: config.onPortTaken, engine, findUser, measure, audit, log });
    addCleanup(() => postgres.stop());
    addCleanup(reportUse(metrics, { postgres, engine, memoryMiB, spillMiB }));
    return {
      implementations: [
        implement(odpsService, {
          ...queryHandlers(engine, measure, audit),
          lend: lendFiles(pangu, cluster),
          compact: async ({ table, rewrite }, { signal }) => ({ files: await engine.compact(table, signal, rewrite) }),
          clearCaches: () => engine.clearCaches().then(() => ({})),
        }),
      ],
      begin: () => ({ sql: postgres.address }),
    };
  });
}
