/** The configuration files of Temporal's server. */

import { SERVICES, splitAddress } from './addresses.ts';
import { databaseNames, SQL_PLUGIN, sqlTarget } from './database-url.ts';
import { WITH_WORKFLOW_PAUSE } from './dev-server.ts';
import type { TlsFiles } from './health.ts';

/** A database keeps the number of its first start for ever. docs/design/scale.md explains the choice. */
export const HISTORY_SHARDS = 512;

export interface ServerSettings {
  /** The URL of Feitian's database. Temporal's databases are beside it. */
  databaseUrl: string;
  /** `ip:port` of the frontend. */
  listen: string;
  tls?: TlsFiles;
  metrics?: string;
  /** Only for a new database. @default HISTORY_SHARDS */
  shards?: number;
  /** Overrides our dynamic configuration. */
  dynamic?: Readonly<Record<string, unknown>>;
}

const DYNAMIC: Readonly<Record<string, unknown>> = {
  ...WITH_WORKFLOW_PAUSE,
  'frontend.enableServerVersionCheck': false,
  // The cluster has one namespace, so limits between namespaces protect nobody. The defaults are 10 lists a second and 1,200 open polls.
  'frontend.namespaceRPS.visibility': 1_000,
  'frontend.namespaceCount': 50_000,
  'system.enableInternodeClientKeepAlive': true,
  'system.enableInternodeServerKeepAlive': true,
  'system.deadlock.AbortProcess': true,
  // The timers of a shard without an owner don't fire. By default, a server looks for such shards once a minute.
  'history.acquireShardInterval': '5s',
  // By default, a task that fails for an hour goes to a dead-letter queue, and its workflow hangs until an operator puts it back.
  'history.TaskDLQEnabled': false,
  // Each queue of each shard writes a checkpoint, by default every 30 s. Those that are due during a failover of Postgres crowd out the real work.
  'history.timerProcessorUpdateAckInterval': '3m',
  'history.transferProcessorUpdateAckInterval': '3m',
  'history.visibilityProcessorUpdateAckInterval': '5m',
  'history.outboundProcessorUpdateAckInterval': '15m',
  ...Object.fromEntries(
    ['timer', 'transfer', 'visibility', 'outbound'].map((queue) => [`history.${queue}ProcessorUpdateAckIntervalJitterCoefficient`, 0.5]),
  ),
  'history.ReplicationTaskProcessorCleanupInterval': '1h',
  // A write that times out costs its connection, and its shard must be acquired again. So it waits for a failover, and not the default of 5 s.
  'history.shardIOTimeout': '40s',
  // By default, one server runs all schedules, and its successor must first start a worker.
  'worker.perNamespaceWorkerCount': 3,
};

/** Another `workerRestarts` changes an option of no importance, which makes the server start the workers of its schedules again. */
export function dynamicConfig({ tls, dynamic }: ServerSettings, workerRestarts = 0): object {
  const workerOptions = { MaxConcurrentActivityExecutionSize: 1_000 + workerRestarts };
  const values = {
    ...DYNAMIC,
    ...dynamic,
    'worker.perNamespaceWorkerOptions': workerOptions,
    'system.enableRingpopTLS': tls !== undefined,
  };
  return Object.fromEntries(Object.entries(values).map(([key, value]) => [key, [{ value }]]));
}

/** Ends the calls and long polls to a frozen server after 15 s. gRPC pings at most every 10 s. */
const PINGS = { keepAliveTime: '10s', keepAliveTimeout: '5s' };
const KEEPALIVE = {
  clientConnectionConfig: { keepAliveClientParameters: { ...PINGS, keepAlivePermitWithoutStream: true } },
  keepAliveServerConfig: { keepAliveServerParameters: PINGS, keepAliveEnforcementPolicy: { minTime: '5s', permitWithoutStream: true } },
};

/**
 * A server also exits unless all its services start within twice this time. On a busy host, the worker service starts slowly while the shards load,
 * and each exit would move the shards again.
 */
const JOIN_DURATION_MAX = '60s';

/** It has neither an HTTP API nor a pprof port. */
export function staticConfig({ databaseUrl, listen, tls, metrics, shards = HISTORY_SHARDS }: ServerSettings, dynamicFile: string): object {
  const { host, port } = splitAddress(listen);
  const names = databaseNames(databaseUrl);
  const rpcOf = (index: number): object => ({
    bindOnIP: host,
    grpcPort: port + index,
    membershipPort: port + SERVICES.length + index,
    ...KEEPALIVE,
  });
  return {
    log: { stdout: true, level: 'warn' },
    persistence: {
      defaultStore: 'main',
      visibilityStore: 'visibility',
      numHistoryShards: shards,
      datastores: { main: storeOf(databaseUrl, names.temporal, 12), visibility: storeOf(databaseUrl, names.visibility, 4) },
    },
    global: {
      membership: { broadcastAddress: host, maxJoinDuration: JOIN_DURATION_MAX },
      ...(tls ? { tls: mutualTls(tls) } : {}),
      ...(metrics ? { metrics: { prometheus: { listenAddress: metrics, handlerPath: '/metrics', timerType: 'histogram' } } } : {}),
    },
    services: Object.fromEntries(SERVICES.map((name, index) => [name, { rpc: rpcOf(index) }])),
    // The worker service, which runs the schedules, uses the frontend of its own process, so the loss of another server can't stall it.
    publicClient: { hostPort: listen },
    clusterMetadata: {
      enableGlobalNamespace: false,
      failoverVersionIncrement: 10,
      masterClusterName: 'active',
      currentClusterName: 'active',
      // Only replication would use the address. Servers store it, so it must be the same for all.
      clusterInformation: { active: { enabled: true, initialFailoverVersion: 1, rpcName: 'frontend', rpcAddress: '127.0.0.1:0' } },
    },
    dynamicConfigClient: { filepath: dynamicFile, pollInterval: '5s' },
  };
}

/** Each service has its own pool of this size. */
function storeOf(url: string, databaseName: string, maxConns: number): object {
  const { host, port, user, password, attributes } = sqlTarget(url);
  const connection = { connectProtocol: 'tcp', connectAddr: `${host}:${port}`, user, password, connectAttributes: attributes };
  return { sql: { pluginName: SQL_PLUGIN, databaseName, ...connection, maxConns, maxIdleConns: maxConns, maxConnLifetime: '1h' } };
}

function mutualTls({ certFile, keyFile, caFile, serverName }: TlsFiles): object {
  const client = { serverName, rootCaFiles: [caFile] };
  const group = { server: { certFile, keyFile, clientCaFiles: [caFile], requireClientAuth: true }, client };
  return { internode: group, frontend: group, systemWorker: { certFile, keyFile, client }, refreshInterval: '1m' };
}
