import { collectOnScrape, createMetrics } from '../../base/metrics.ts';
import { BYTES_PER_MIB } from '../../base/units.ts';
import { missingContainersOf } from '../core/pool/queues.ts';
import { sumResources } from '../core/pool/resources.ts';
import type { GroupState } from '../groups-contract.ts';
import { FUXI_MASTER_METRICS } from '../metrics.ts';
import type { FuxiMaster } from './master.ts';
import { groupStates } from './ops/groups.ts';
import { reportDemand } from './report-demand.ts';

/** Reports the nodes, containers, groups and waiting requests of FuxiMaster as metrics. */
export function reportFuxiMaster(master: FuxiMaster): { granted(containers: number): void; lost(containers: number): void; stop(): void } {
  const { pool } = master;
  const metrics = createMetrics(FUXI_MASTER_METRICS);
  const usedAndTotal = (read: (resources: { cpu: number; memoryMiB: number }) => number) =>
    [...pool.nodes.values()].flatMap(({ id, capacity, containers }) => [
      { labels: { node: id, kind: 'used' }, value: read(sumResources([...containers.values()].map(({ resources }) => resources))) },
      { labels: { node: id, kind: 'total' }, value: read(capacity) },
    ]);
  const deficits = () => [...pool.requesters.values()].map(missingContainersOf).filter((deficit) => deficit > 0);
  const byGroup = (read: (group: GroupState) => number) => () =>
    groupStates(master).map((group) => ({ labels: { group: group.name }, value: read(group) }));
  const removers = [
    ...reportDemand(master),
    collectOnScrape(
      metrics.groupShare,
      byGroup(({ share }) => share),
    ),
    collectOnScrape(
      metrics.groupWaiting,
      byGroup(({ waiting }) => waiting),
    ),
    collectOnScrape(
      metrics.groupWaitingSeconds,
      byGroup(({ waitingMs = 0 }) => waitingMs / 1_000),
    ),
    collectOnScrape(metrics.containers, () =>
      [...pool.nodes.values()].map(({ id, containers }) => ({ labels: { node: id }, value: containers.size })),
    ),
    collectOnScrape(metrics.cpu, () => usedAndTotal(({ cpu }) => cpu)),
    collectOnScrape(metrics.memoryBytes, () => usedAndTotal(({ memoryMiB }) => memoryMiB * BYTES_PER_MIB)),
    collectOnScrape(metrics.requestsWaiting, () => [{ value: deficits().length }]),
    collectOnScrape(metrics.containersWaiting, () => [{ value: deficits().reduce((sum, deficit) => sum + deficit, 0) }]),
  ];
  return {
    granted: (containers) => metrics.grants.inc(containers),
    lost: (containers) => metrics.containersLost.inc(containers),
    stop: () => {
      for (const remove of removers) remove();
    },
  };
}
