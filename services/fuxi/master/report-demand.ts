import { collectOnScrape, createMetrics, type Sample } from '../../base/metrics.ts';
import { BYTES_PER_MIB } from '../../base/units.ts';
import { GPU } from '../core/node/devices.ts';
import { demandOf } from '../core/pool/demand.ts';
import { type Demand, formatLabels, type LabelDemand } from '../demand-contract.ts';
import { DEMAND_METRICS } from '../metrics.ts';
import type { FuxiMaster } from './master.ts';

/** Reports the answer of the method `demand` as metrics. While FuxiMaster recovers, they have no series. @returns functions that end it */
export function reportDemand(master: FuxiMaster): (() => void)[] {
  const metrics = createMetrics(DEMAND_METRICS);
  const current = oncePerScrape(() => demandOf(master.pool, master.nowMs));
  return Object.entries(SAMPLES).map(([name, samplesOf]) =>
    collectOnScrape<string>(metrics[name as keyof typeof metrics], () => {
      const demand = current();
      return demand ? samplesOf(demand) : [];
    }),
  );
}

const SAMPLES: Record<keyof typeof DEMAND_METRICS, (demand: Demand) => Sample[]> = {
  containers: ({ total }) => [{ value: total.containers }],
  cpu: ({ total }) => [{ value: total.cpu }],
  memoryBytes: ({ total }) => [{ value: total.memoryMiB * BYTES_PER_MIB }],
  virtual: ({ total }) => byResource({ [GPU]: 0, ...total.virtual }, {}),
  labelContainers: byLabel(({ containers }) => containers),
  labelCpu: byLabel(({ cpu }) => cpu),
  labelMemoryBytes: byLabel(({ memoryMiB }) => memoryMiB * BYTES_PER_MIB),
  labelVirtual: (demand) => demand.byLabel.flatMap((kind) => byResource(kind.virtual, labelsOf(kind))),
  largestCpu: byLabel(({ largest }) => largest.cpu),
  largestMemoryBytes: byLabel(({ largest }) => largest.memoryMiB * BYTES_PER_MIB),
  largestVirtual: (demand) => demand.byLabel.flatMap((kind) => byResource(kind.largest.virtual, labelsOf(kind))),
  idleNodes: ({ idle }) =>
    [true, false].map((compute) => ({
      labels: { compute: String(compute) },
      value: idle.filter(({ isCompute }) => isCompute === compute).length,
    })),
  idleSeconds: ({ idle }) =>
    idle.map(({ node, labels, isCompute, idleMs }) => ({
      labels: { node, compute: String(isCompute), labels: formatLabels(labels) },
      value: idleMs / 1_000,
    })),
};

function byLabel(read: (kind: LabelDemand) => number): (demand: Demand) => Sample[] {
  return (demand) => demand.byLabel.map((kind) => ({ labels: labelsOf(kind), value: read(kind) }));
}

const labelsOf = ({ labels, virtual }: LabelDemand): Record<string, string> => ({
  labels: formatLabels(labels),
  needs: Object.keys(virtual).sort().join(),
});

const byResource = (amounts: Record<string, number>, labels: Record<string, string>): Sample[] =>
  Object.entries(amounts).map(([resource, value]) => ({ labels: { ...labels, resource }, value }));

/** A scrape calls all collectors in one turn of the event loop, so they can share a result until the next turn. */
function oncePerScrape<T>(compute: () => T): () => T {
  let cached: { value: T } | undefined;
  return () => {
    if (cached) return cached.value;
    cached = { value: compute() };
    setImmediate(() => {
      cached = undefined;
    });
    return cached.value;
  };
}
