import { systemClock } from '../../base/clock.ts';
import type { Database } from '../../base/database.ts';
import { type Logger, silentLogger } from '../../base/log.ts';
import { startLoop } from '../../base/loop.ts';
import type { PanguClient } from '../../pangu/contract.ts';
import type { ObjectStore } from '../store-contract.ts';
import { Buckets } from './buckets.ts';
import { WriteBatcher } from './changes.ts';
import { compact, emptiestPack } from './compact.ts';
import { deleteUnused } from './files.ts';
import { listObjects, listUploads, listVersions } from './list.ts';
import { Packs } from './packs.ts';
import { type ObjectPublication, publishFiles } from './publish.ts';
import { Reader } from './read.ts';
import { RecentBytes } from './recent-bytes.ts';
import { Uploads } from './uploads.ts';
import { USAGE_SHARDS } from './usage.ts';
import { toVersion, versionIdOf } from './version-row.ts';
import { changeDetails, findVersion, LatestVersions, removeVersion } from './versions.ts';
import { writeContent } from './write.ts';

const CLEAN_EVERY_MS = 60_000;

export interface OpenStoreOptions {
  db: Database;
  pangu: PanguClient;
  log?: Logger;
}

export interface OpenStore extends ObjectStore {
  /** Runs one compaction step, to free the space of deleted small objects. @returns what was copied; undefined if there is nothing to do */
  compact(): Promise<{ objects: number; bytes: number } | undefined>;
  needsCompaction(): Promise<boolean>;
  /** Moves Pangu files into objects, in one transaction. Errors: NoSuchBucket, BucketNotEmpty (objects exist and `overwrite` is off). */
  publish(publication: Omit<ObjectPublication, 'bucket'> & { bucket: string }): Promise<void>;
  close(): Promise<void>;
}

/**
 * Opens the storage of OSS. Objects are rows in Postgres that refer to ranges of files in Pangu; small objects share files, called packs. Any number
 * of processes can have the same store open. Each counts bucket usage in a randomly chosen counter row, to spread the updates.
 */
export function openStore({ db, pangu, log = silentLogger }: OpenStoreOptions): OpenStore {
  const clock = systemClock;
  const shard = Math.floor(Math.random() * USAGE_SHARDS);
  const packs = new Packs({ db, pangu });
  const recent = new RecentBytes();
  const reader = new Reader(pangu, recent);
  const buckets = new Buckets(db);
  const latest = new LatestVersions(db);
  const changes = new WriteBatcher(db, shard);
  const bucketIdOf = async (name: string): Promise<number> => (await buckets.row(name)).id;
  const uploads = new Uploads(db, { shard, bucketId: bucketIdOf });
  const cleaning = startLoop({
    name: 'oss.clean',
    intervalMs: CLEAN_EVERY_MS,
    clock,
    log,
    round: async (signal) => {
      await packs.touch();
      while (!signal.aborted && (await deleteUnused(db, pangu)) > 0);
    },
  });

  return {
    createBucket: (bucket) => buckets.create(bucket),
    bucket: (name) => buckets.find(name),
    buckets: () => buckets.list(),
    changeBucket: (name, change) => buckets.change(name, change),
    removeBucket: (name) => buckets.remove(name),

    writeBytes: (source, options) => writeContent({ db, pangu, packs, recent }, source, options),
    readBytes: (content, start, end) => reader.read(content, start, end),

    putObject: async ({ bucket, key, condition, ...object }) => toVersion((await changes.submit({ bucket, key, object, condition })).row!),
    find: (bucket, key, versionId) => (versionId === undefined ? latest.find(bucket, key) : findVersion(db, { bucket, key }, versionId)),
    remove: async (bucket, key, { versionId, condition } = {}) => {
      if (versionId !== undefined) return removeVersion(db, { bucket, key }, { versionId, condition, shard });
      const { row } = await changes.submit({ bucket, key, condition });
      return row ? { versionId: versionIdOf(row), isDeleteMarker: true } : { isDeleteMarker: false };
    },
    changeDetails: (bucket, key, versionId, change) => changeDetails(db, { bucket, key }, versionId, change),
    list: async (bucket, options) => listObjects(db, await bucketIdOf(bucket), options),
    listVersions: async (bucket, options) => listVersions(db, await bucketIdOf(bucket), options),

    startUpload: (upload) => uploads.start(upload),
    upload: (bucket, key, id) => uploads.find(bucket, key, id),
    putPart: (upload, part) => uploads.putPart(upload, part),
    parts: (upload, options) => uploads.parts(upload, options),
    completeUpload: (upload, numbers, object) => uploads.complete(upload, numbers, object),
    abortUpload: (upload) => uploads.abort(upload),
    uploads: async (bucket, options) => listUploads(db, { id: await bucketIdOf(bucket), name: bucket }, options),

    publish: async (publication) => {
      const bucket = { id: await bucketIdOf(publication.bucket), name: publication.bucket };
      await publishFiles({ db, pangu, shard }, { ...publication, bucket });
    },
    compact: () => compact({ db, packs, reader }),
    needsCompaction: async () => (await emptiestPack({ db, packs })) !== undefined,
    close: async () => {
      await cleaning.stop();
      await packs.close();
    },
  };
}
