import { createFindKey, followClusterKey, keepStoringRevocations } from '../access-keys/client.ts';
import { systemClock } from '../base/clock.ts';
import { createLogger } from '../base/log.ts';
import { measureRequests } from '../base/measure-requests.ts';
import { createMetrics } from '../base/metrics.ts';
import { implement } from '../kuafu/server.ts';
import type { IcebergHandler } from '../odps/client.ts';
import { runRole } from '../roles/client.ts';
import type { RoleConfig, RunningRole } from '../roles/config-contract.ts';
import { adminHandlers } from './admin/handlers.ts';
import { OSS_SERVICE, ossService } from './contract.ts';
import { filesHandlers } from './files/handlers.ts';
import { ossFilesService } from './files-contract.ts';
import { serveS3 } from './http/server.ts';
import { OSS_METRICS } from './metrics.ts';
import { reportBuckets } from './report-buckets.ts';
import type { OssSettings } from './role.ts';
import { openStore } from './store/open-store.ts';
import { credentialsFor } from './work/credentials.ts';
import { workHandlers } from './work/handlers.ts';
import { ossWorkService } from './work-contract.ts';

/** Starts the role `oss`. All state is in Postgres, Pangu and Nuwa, so any number of processes can run. `clusterKey` derives access keys' secrets. */
export function startOss(config: RoleConfig, iceberg: IcebergHandler): Promise<RunningRole> {
  const log = createLogger({ role: OSS_SERVICE });
  const { cluster, endpoint, onPortTaken, revocations, audit } = config;
  const { region = 'local', domains = ['localhost'] } = (config.settings ?? {}) as Partial<OssSettings>;
  return runRole(config, { service: OSS_SERVICE, log }, async ({ nuwa, openDatabase, openPangu, addCleanup }) => {
    const db = await openDatabase();
    const pangu = await openPangu();
    const store = openStore({ db, pangu, log });
    addCleanup(() => store.close());
    const clusterKey = await followClusterKey(nuwa, addCleanup, log);
    if (revocations) addCleanup(keepStoringRevocations(db, revocations, log).stop);
    addCleanup(reportBuckets({ db, log }));
    const s3 = await serveS3({
      store,
      tables: { iceberg, db, pangu },
      findKey: createFindKey(db, clusterKey, systemClock, revocations),
      measure: measureRequests(createMetrics(OSS_METRICS)),
      ...endpoint,
      onPortTaken,
      domains,
      audit,
      region,
      cluster,
      log,
    });
    addCleanup(() => s3.stop());
    return {
      implementations: [
        implement(ossService, adminHandlers({ cluster, db, store, clusterKey, log }, audit)),
        implement(ossFilesService, filesHandlers({ store })),
        implement(ossWorkService, workHandlers({ store, log, nowMs: Date.now, ...credentialsFor(clusterKey) })),
      ],
    };
  });
}
