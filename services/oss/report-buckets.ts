import type { Registry } from 'prom-client';
import type { Database } from '../base/database.ts';
import { messageOf } from '../base/errors.ts';
import type { Logger } from '../base/log.ts';
import { collectOnScrape, createMetrics, processRegistry } from '../base/metrics.ts';
import { bucketsWithUsage } from './bucket-usage.ts';
import type { BucketUsage } from './contract.ts';
import { OSS_METRICS } from './metrics.ts';

/** Cache time, so that all bucket metrics of one scrape share a single query. */
const CACHE_MS = 1_000;

/** Exports the metrics of buckets, read from the database at each scrape; missing while Postgres is down. @returns a function that stops it */
export function reportBuckets({ db, log, registry = processRegistry }: { db: Database; log: Logger; registry?: Registry }): () => void {
  const metrics = createMetrics(OSS_METRICS, registry);
  let cache: { atMs: number; buckets: Promise<BucketUsage[]> } | undefined;
  const buckets = (): Promise<BucketUsage[]> => {
    if (!cache || performance.now() - cache.atMs > CACHE_MS)
      cache = {
        atMs: performance.now(),
        buckets: bucketsWithUsage(db).catch((error) => {
          log.warn({ error: messageOf(error) }, 'metrics.not_read');
          return [];
        }),
      };
    return cache.buckets;
  };
  const sampler = (valueIn: (bucket: BucketUsage) => number | undefined) => async () =>
    (await buckets()).flatMap((bucket) => {
      const value = valueIn(bucket);
      return value === undefined ? [] : [{ labels: { bucket: bucket.name }, value }];
    });
  const stops = [
    collectOnScrape(
      metrics.contents,
      sampler(({ objects }) => objects),
    ),
    collectOnScrape(
      metrics.bytes,
      sampler(({ bytes }) => bytes),
    ),
    collectOnScrape(metrics.quotaShare, sampler(quotaShare)),
  ];
  return () => {
    for (const stop of stops) stop();
  };
}

/** The used fraction of the bucket's object or byte quota, whichever is fuller; undefined without quotas. A quota of 0 counts as full. */
export function quotaShare({
  objects,
  objectsMax,
  bytes,
  bytesMax,
}: Pick<BucketUsage, 'objects' | 'objectsMax' | 'bytes' | 'bytesMax'>): number | undefined {
  const shares = [
    ...(objectsMax === null ? [] : [objectsMax === 0 ? 1 : objects / objectsMax]),
    ...(bytesMax === null ? [] : [bytesMax === 0 ? 1 : bytes / bytesMax]),
  ];
  return shares.length > 0 ? Math.max(...shares) : undefined;
}
