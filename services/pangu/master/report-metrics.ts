import { collectOnScrape, createMetrics } from '../../base/metrics.ts';
import { PANGU_MASTER_METRICS } from '../metrics.ts';
import { RpcOutcomeCounter } from '../outcomes.ts';
import type { ClusterStats } from './background/measure.ts';
import type { ChunkServers } from './context.ts';

export interface MasterMetrics {
  outcomes: RpcOutcomeCounter;
  countDroppedReplica(): void;
  stop(): void;
}

/** Registers a Pangu master's Prometheus metrics: its own operations, and the cluster's statistics. */
export function registerMasterMetrics(from: { stats(): ClusterStats | undefined; chunkServers: ChunkServers }): MasterMetrics {
  const metrics = createMetrics(PANGU_MASTER_METRICS);
  const outcomes = new RpcOutcomeCounter(metrics.operations);
  const reportStat = (metric: Parameters<typeof collectOnScrape>[0], read: (stats: ClusterStats) => number) =>
    collectOnScrape(metric, () => {
      const stats = from.stats();
      return stats ? [{ value: read(stats) }] : [];
    });
  const unregister = [
    outcomes.stop,
    reportStat(metrics.files, ({ files }) => files),
    reportStat(metrics.fileBytes, ({ fileBytes }) => fileBytes),
    reportStat(metrics.underReplicated, ({ underReplicated }) => underReplicated),
    reportStat(metrics.unavailable, ({ unavailable }) => unavailable),
    collectOnScrape(metrics.chunks, () =>
      Object.entries(from.stats()?.chunksByState ?? {}).map(([state, value]) => ({ labels: { state }, value })),
    ),
    collectOnScrape(metrics.replicas, () =>
      Object.entries(from.stats()?.replicasByNode ?? {}).map(([node, value]) => ({ labels: { node }, value })),
    ),
    collectOnScrape(metrics.chunkServers, () => {
      const servers = from.chunkServers.list();
      const draining = servers.filter((server) => server.draining).length;
      return [
        { labels: { state: 'active' }, value: servers.length - draining },
        { labels: { state: 'draining' }, value: draining },
      ];
    }),
  ];
  return {
    outcomes,
    countDroppedReplica: () => metrics.badReplicas.inc(),
    stop: () => {
      for (const stop of unregister) stop();
    },
  };
}
