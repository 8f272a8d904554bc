import { type SQL, sql } from 'drizzle-orm';
import { Batcher } from '../../base/batcher.ts';
import { type Database, inTransaction, type Queryable, rows } from '../../base/database.ts';
import { S3Error } from '../error.ts';
import type { Condition, ObjectDetails, ObjectVersion, Removed } from '../store-contract.ts';
import { FileReferences } from './files.ts';
import { UsageChanges } from './usage.ts';
import { asBytea, parseVersionId, toVersion, VERSION_COLUMNS, type VersionRow, versionIdOf } from './version-row.ts';

interface ObjectId {
  readonly bucket: string;
  readonly key: string;
}

/** Looks up the latest versions of objects. Concurrent lookups are batched into one statement. */
export class LatestVersions {
  readonly #batcher: Batcher<ObjectId, ObjectVersion | undefined>;

  constructor(db: Database) {
    this.#batcher = new Batcher({
      concurrency: 2,
      batchSizeMax: 500,
      work: (ids) => findLatest(db, ids),
      onItemFailed: (_, error) => Promise.reject(error),
    });
  }

  find(bucket: string, key: string): Promise<ObjectVersion | undefined> {
    return this.#batcher.add({ bucket, key });
  }
}

async function findLatest(db: Queryable, ids: readonly ObjectId[]): Promise<(ObjectVersion | undefined)[]> {
  const asked = ids.map(({ bucket, key }, index) => ({ index, bucket, key: asBytea(key) }));
  const found = await rows<VersionRow & { index: number }>(
    db,
    sql`
      with asked as materialized (select * from jsonb_to_recordset(${JSON.stringify(asked)}::jsonb) as asked (index int, bucket text, key bytea))
      select asked.index, v.* from asked join oss.buckets b on b.name = asked.bucket cross join lateral (
        select ${VERSION_COLUMNS} from oss.versions v where v.bucket = b.id and v.key = asked.key and v.is_latest limit 1
      ) v`,
  );
  const versions: (ObjectVersion | undefined)[] = ids.map(() => undefined);
  for (const { index, ...row } of found) versions[index] = toVersion(row);
  return versions;
}

export async function findVersion(db: Queryable, id: ObjectId, versionId: string): Promise<ObjectVersion | undefined> {
  const row = await rowOf(db, id, versionId);
  return row && toVersion(row);
}

async function rowOf(
  db: Queryable,
  { bucket, key }: ObjectId,
  versionId: string | undefined,
  lock: SQL = sql``,
): Promise<(VersionRow & { bucket: number }) | undefined> {
  const which = versionId === undefined ? undefined : parseVersionId(versionId);
  if (versionId !== undefined && !which) return undefined;
  const matchesVersion = !which ? sql`v.is_latest` : which.isNull ? sql`v.is_null` : sql`v.sequence = ${which.sequence} and not v.is_null`;
  const [row] = await rows<VersionRow & { bucket: number }>(
    db,
    sql`
      select v.bucket, ${VERSION_COLUMNS} from oss.versions v
      where v.bucket = (select id from oss.buckets where name = ${bucket}) and v.key = ${Buffer.from(key)} and ${matchesVersion} limit 1 ${lock}`,
  );
  return row;
}

/** Deletes one version permanently. If it was the latest, the previous one becomes the latest. `shard` picks a row of the bucket's usage counter. */
export function removeVersion(
  db: Database,
  id: ObjectId,
  { versionId, condition, shard }: { versionId: string; condition?: Condition | undefined; shard: number },
): Promise<Removed> {
  return inTransaction(db, async (tx) => {
    // Every writer of this key locks its latest version first.
    await rowOf(tx, id, undefined, sql`for update`);
    const row = await rowOf(tx, id, versionId, sql`for update`);
    condition?.(row && toVersion(row));
    if (!row) return { isDeleteMarker: false };
    const { bucket, key, sequence } = row;
    await tx.execute(sql`delete from oss.versions where bucket = ${bucket} and key = ${key} and sequence = ${sequence}`);
    if (row.isLatest)
      await tx.execute(sql`
        update oss.versions set is_latest = true where bucket = ${bucket} and key = ${key} and sequence = (
          select sequence from oss.versions where bucket = ${bucket} and key = ${key} order by sequence desc limit 1
        )`);
    const [references, usage] = [new FileReferences(), new UsageChanges(shard)];
    references.add(row, -1);
    usage.add(bucket, row, -1);
    await references.apply(tx);
    await usage.apply(tx);
    return { versionId: versionIdOf(row), isDeleteMarker: row.isDeleteMarker };
  });
}

/** Changes the metadata of a version. Errors: NoSuchKey, NoSuchVersion. */
export function changeDetails(
  db: Database,
  id: ObjectId,
  versionId: string | undefined,
  change: (version: ObjectVersion) => ObjectDetails,
): Promise<ObjectVersion> {
  return inTransaction(db, async (tx) => {
    const row = await rowOf(tx, id, versionId, sql`for update`);
    if (!row) throw new S3Error(versionId === undefined ? 'NoSuchKey' : 'NoSuchVersion');
    const details = change(toVersion(row));
    await tx.execute(sql`
      update oss.versions set details = ${JSON.stringify(details)}::jsonb
      where bucket = ${row.bucket} and key = ${row.key} and sequence = ${row.sequence}`);
    return toVersion({ ...row, details });
  });
}
