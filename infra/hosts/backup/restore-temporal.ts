/** Fills Temporal's databases on the first host, before the role `temporal` starts. A temporary server without workers then pauses their work. */
import { setTimeout as delay } from 'node:timers/promises';
import type { Client } from '@temporalio/client';
import { isLeftOut } from '../../../services/backup/core/manifest.ts';
import { silentLogger } from '../../../services/base/log.ts';
import { PORTS } from '../../../services/hosts/contract.ts';
import { pauseWork } from '../../backup/pause-work.ts';
import type { RestoreContext } from '../../backup/restore-cluster.ts';
import { loadTemporal, temporalUrlOf } from '../../backup/temporal-dump.ts';
import type { Host } from '../../directory/host-file.ts';
import { ClusterError } from '../../errors.ts';
import { databaseUrl } from '../../postgres/on-host.ts';
import { ensureServerPrograms } from '../../setup/temporal-server.ts';
import { connectClient } from '../../temporal/connect.ts';
import { pausedWork } from '../../temporal/paused-work.ts';
import { databaseNames } from '../../temporal-server/database-url.ts';
import { prepareDatabases } from '../../temporal-server/databases.ts';
import { ensureNamespace } from '../../temporal-server/namespace.ts';
import { temporalClientConfig, temporalEnv } from '../../temporal-server/on-host.ts';
import { startServerProcess } from '../../temporal-server/server-process.ts';
import { withSql } from '../../temporal-server/setup-lock.ts';
import { createSchedules, readLocalWork } from './move-schedules.ts';
import type { RestoredWork } from './restore-state.ts';

const VISIBILITY_MS_MAX = 5 * 60_000;
const STOP_GRACE_MS = 5_000;

export async function restoreTemporal(host: Host, context: RestoreContext): Promise<RestoredWork> {
  const { store, manifest, scratch } = context;
  const { temporal } = manifest.parts;
  if (isLeftOut(temporal))
    return {
      schedules: [],
      workflows: [],
      notMoved: ['all schedules and workflows, because the backup does not have Temporal. Run "feitian job apply" again'],
    };
  const url = databaseUrl(host);
  for (const name of Object.values(databaseNames(url))) await withSql(url, (sql) => sql`drop database if exists ${sql(name)} with (force)`);
  // This host's clock can be behind the original's.
  const startedAtMs = Math.max(Date.now(), Date.parse(manifest.endedAt));
  if ('files' in temporal) {
    const local = await readLocalWork(context, temporal.files, startedAtMs);
    return await withScratchServer(host, scratch, async (client) => {
      const notMoved = await createSchedules(client, local);
      await untilVisibilityIsCurrent(url);
      return { ...(await pausedWork(client)), notMoved };
    });
  }
  await prepareDatabases(url, await ensureServerPrograms(temporal.version));
  await loadTemporal(url, store, temporal);
  const { unpausable, ...paused } = await withScratchServer(host, scratch, (client) =>
    pauseWork(client, startedAtMs, () => untilVisibilityIsCurrent(url)),
  );
  return {
    ...paused,
    notMoved: unpausable.map((id) => `the workflow ${id}, which Temporal could not pause. It is terminated, and its history has its input`),
  };
}

async function withScratchServer<T>(host: Host, dataDir: string, work: (client: Client) => Promise<T>): Promise<T> {
  const url = databaseUrl(host);
  // The balancer looks for servers at the host's address only.
  const config = { ...temporalClientConfig(host), address: `127.0.0.1:${PORTS.temporal}` };
  const { caFile, serverName } = config.tls;
  const certificate = temporalEnv(host).FEITIAN_TEMPORAL_CERTIFICATE!;
  const server = await startServerProcess({
    programs: await ensureServerPrograms(),
    databaseUrl: url,
    listen: config.address,
    tls: { caFile, serverName, certFile: certificate, keyFile: certificate },
    dynamic: { 'history.visibilityProcessorUpdateAckInterval': '1s' },
    dataDir,
    log: silentLogger,
  });
  try {
    await ensureNamespace(config, url);
    const client = await connectClient(config);
    return await work(client).finally(() => client.connection.close());
  } finally {
    await server.stop(STOP_GRACE_MS);
    await withSql(temporalUrlOf(url), (sql) => sql`delete from cluster_membership`);
  }
}

/** Waits until the changes that are queued now have reached Temporal's lists. */
async function untilVisibilityIsCurrent(url: string): Promise<void> {
  await withSql(temporalUrlOf(url), async (sql) => {
    await sql`create temporary table queued as select shard_id, task_id from visibility_tasks`;
    const untilMs = performance.now() + VISIBILITY_MS_MAX;
    while ((await sql`select from visibility_tasks join queued using (shard_id, task_id) limit 1`).length > 0) {
      if (performance.now() > untilMs) throw new ClusterError('StartFailed', 'Temporal does not list its workflows');
      await delay(200);
    }
  });
}
