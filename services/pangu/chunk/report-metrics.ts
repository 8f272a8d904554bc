import { collectOnScrape, createMetrics, type Metrics } from '../../base/metrics.ts';
import { DISK_STATES } from '../core/disk-space.ts';
import { PANGU_CHUNK_METRICS } from '../metrics.ts';
import { RpcOutcomeCounter } from '../outcomes.ts';
import type { ChunkStore } from './chunk-store.ts';
import type { DiskSet } from './disks/disk-set.ts';
import type { RandomStore } from './random/random-store.ts';

type ChunkMetrics = Metrics<typeof PANGU_CHUNK_METRICS>;

/** Adds the metrics of this chunk server to those of its process. `random` is the store for chunks of random-access files. */
export function registerChunkServerMetrics(store: ChunkStore, random: RandomStore): { outcomes: RpcOutcomeCounter; stop(): void } {
  const metrics = createMetrics(PANGU_CHUNK_METRICS);
  const outcomes = new RpcOutcomeCounter(metrics.operations);
  const unregister = [
    outcomes.stop,
    collectOnScrape(metrics.readBytes, () => [{ value: store.traffic.readBytes }]),
    collectOnScrape(metrics.writtenBytes, () => [{ value: store.traffic.writtenBytes }]),
    ...reportDisks(metrics, store.disks),
    ...reportRandomStore(metrics, random),
  ];
  return {
    outcomes,
    stop: () => {
      for (const stop of unregister) stop();
    },
  };
}

/** A disk's `busy` is its number of running operations, and `checkMs` the duration of its health check, a small synced write. */
function reportDisks(metrics: ChunkMetrics, disks: DiskSet): (() => void)[] {
  return [
    collectOnScrape(metrics.chunkFiles, () =>
      disks.all.flatMap(({ path, files }) => (files === undefined ? [] : [{ labels: { disk: path }, value: files }])),
    ),
    collectOnScrape(metrics.diskBytes, async () => {
      await disks.measure();
      return disks.measured.flatMap(({ path, freeBytes, totalBytes }) => [
        { labels: { disk: path, kind: 'free' }, value: freeBytes },
        { labels: { disk: path, kind: 'total' }, value: totalBytes },
      ]);
    }),
    collectOnScrape(metrics.disks, () =>
      DISK_STATES.map((state) => ({ labels: { state }, value: disks.measured.filter((disk) => disk.state === state).length })),
    ),
    collectOnScrape(metrics.diskQueue, () => disks.all.map(({ path, busy }) => ({ labels: { disk: path }, value: busy }))),
    collectOnScrape(metrics.diskCheckSeconds, () =>
      disks.all
        .filter(({ acceptsChunks: takes }) => takes)
        .map(({ path, checkMs }) => ({ labels: { disk: path }, value: checkMs / 1_000 })),
    ),
    collectOnScrape(metrics.diskErrors, () => disks.all.map(({ path, errors }) => ({ labels: { disk: path }, value: errors }))),
  ];
}

function reportRandomStore(metrics: ChunkMetrics, random: RandomStore): (() => void)[] {
  return [
    collectOnScrape(metrics.randomChunks, async () => [{ value: (await random.list()).length }]),
    collectOnScrape(metrics.randomBytes, async () => {
      const { chunkBytes, journalBytes } = await random.usage();
      return [
        { labels: { kind: 'chunks' }, value: chunkBytes },
        { labels: { kind: 'journal' }, value: journalBytes },
      ];
    }),
  ];
}
