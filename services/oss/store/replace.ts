import { sql } from 'drizzle-orm';
import { type Queryable, rows } from '../../base/database.ts';
import { S3Error } from '../error.ts';
import type { Condition, Content, ObjectDetails, Versioning } from '../store-contract.ts';
import { FileReferences } from './files.ts';
import { checkQuota, UsageChanges } from './usage.ts';
import { asBytea, toVersion, VERSION_COLUMNS, type VersionRow } from './version-row.ts';

/** A write to one key of a bucket: a new object, or a delete if `object` is absent. */
export interface Replacement {
  readonly bucket: string;
  readonly key: string;
  readonly object?: { readonly content: Content; readonly etag: string; readonly details: ObjectDetails };
  readonly condition?: Condition | undefined;
}

/** The new and the previous row, if any; or the error of a failed precondition or quota. */
export type WriteOutcome = { row?: VersionRow; before?: VersionRow } | { refused: unknown };

interface LockedKey {
  /** Index in the list of replacements. */
  index: number;
  bucket: number;
  versioning: Versioning;
  limited: boolean;
  current?: VersionRow;
}

/**
 * Replaces the latest versions of several distinct keys. With versioning, the old versions stay and a delete adds a delete marker. Also updates the
 * data files' reference counts, and the buckets' object and byte counters, which are sharded: `shard` selects the row. Rows are locked in a fixed
 * order. If another transaction creates the same new key concurrently, this one fails with a conflict.
 */
export async function replaceLatest(
  tx: Queryable,
  replacements: readonly Replacement[],
  { shard, references = new FileReferences() }: { shard: number; references?: FileReferences },
): Promise<WriteOutcome[]> {
  const outcomes: WriteOutcome[] = replacements.map(() => ({ refused: new S3Error('NoSuchBucket') }));
  const lockedKeys = await lockKeys(tx, replacements);
  const usage = new UsageChanges(shard);
  const accepted = await keepAllowed(tx, lockedKeys, replacements, outcomes);

  const existing = accepted.filter(({ current }) => current !== undefined);
  // Only a key with a latest version can have a null version (one written without versioning) to remove.
  const removed = await removeNullVersions(
    tx,
    existing.filter(({ versioning }) => versioning !== 'enabled'),
  );
  for (const { bucket, ...row } of removed) {
    references.add(row, -1);
    usage.add(bucket, row, -1);
  }
  await markNoncurrent(
    tx,
    existing.filter(({ versioning }) => versioning !== 'off'),
  );

  const newVersions = accepted.filter(({ index, versioning }) => replacements[index]!.object || versioning !== 'off');
  const inserted = await insertLatest(tx, newVersions, replacements);
  for (const { index, current } of accepted) outcomes[index] = current ? { before: current } : {};
  for (const { index, bucket, ...row } of inserted) {
    outcomes[index] = { ...outcomes[index], row };
    references.add(row, 1);
    usage.add(bucket, row, 1);
  }
  await references.apply(tx);
  await usage.apply(tx);
  return outcomes;
}

async function keepAllowed(
  tx: Queryable,
  lockedKeys: readonly LockedKey[],
  replacements: readonly Replacement[],
  outcomes: WriteOutcome[],
): Promise<LockedKey[]> {
  const accepted: LockedKey[] = [];
  for (const lockedKey of lockedKeys) {
    const { condition, object } = replacements[lockedKey.index]!;
    try {
      condition?.(lockedKey.current && toVersion(lockedKey.current));
      if (lockedKey.limited && object) {
        const freed = lockedKey.versioning === 'off' && lockedKey.current;
        await checkQuota(tx, lockedKey.bucket, { objects: freed ? 0 : 1, bytes: object.content.size - (freed ? freed.size : 0) });
      }
      accepted.push(lockedKey);
    } catch (refused) {
      outcomes[lockedKey.index] = { refused };
    }
  }
  return accepted;
}

async function lockKeys(tx: Queryable, replacements: readonly Replacement[]): Promise<LockedKey[]> {
  const keys = replacements.map(({ bucket, key }, index) => ({ index, bucket, key: asBytea(key) }));
  const found = await rows<Omit<LockedKey, 'current'> & VersionRow>(
    tx,
    sql`
      with asked as materialized (select * from jsonb_to_recordset(${JSON.stringify(keys)}::jsonb) as asked (index int, bucket text, key bytea)),
      bucket as materialized (select * from oss.buckets where name in (select bucket from asked) for key share)
      select asked.index, b.id as bucket, b.versioning, coalesce(b.bytes_max, b.objects_max) is not null as limited, v.*
      from (select * from asked order by bucket, key) asked join bucket b on b.name = asked.bucket left join lateral (
        select ${VERSION_COLUMNS} from oss.versions v where v.bucket = b.id and v.key = asked.key and v.is_latest limit 1 for update
      ) v on true`,
  );
  return found.map(({ index, bucket, versioning, limited, ...current }) => ({
    index,
    bucket,
    versioning,
    limited,
    ...(current.key === null ? {} : { current }),
  }));
}

async function removeNullVersions(tx: Queryable, lockedKeys: readonly LockedKey[]): Promise<(VersionRow & { bucket: number })[]> {
  if (lockedKeys.length === 0) return [];
  const keys = lockedKeys.map(({ bucket, current }) => ({ bucket, key: `\\x${current!.key.toString('hex')}` }));
  return await rows(
    tx,
    sql`
      with asked as materialized (select * from jsonb_to_recordset(${JSON.stringify(keys)}::jsonb) as asked (bucket int, key bytea))
      delete from oss.versions v using asked where v.bucket = asked.bucket and v.key = asked.key and v.is_null
      returning v.bucket, ${VERSION_COLUMNS}`,
  );
}

async function markNoncurrent(tx: Queryable, lockedKeys: readonly LockedKey[]): Promise<void> {
  if (lockedKeys.length === 0) return;
  const keys = lockedKeys.map(({ bucket, current }) => ({
    bucket,
    key: `\\x${current!.key.toString('hex')}`,
    sequence: current!.sequence,
  }));
  await tx.execute(sql`
    with asked as materialized (select * from jsonb_to_recordset(${JSON.stringify(keys)}::jsonb) as asked (bucket int, key bytea, sequence bigint))
    update oss.versions v set is_latest = false from asked where v.bucket = asked.bucket and v.key = asked.key and v.sequence = asked.sequence`);
}

async function insertLatest(
  tx: Queryable,
  lockedKeys: readonly LockedKey[],
  replacements: readonly Replacement[],
): Promise<(VersionRow & { index: number; bucket: number })[]> {
  if (lockedKeys.length === 0) return [];
  const newVersions = lockedKeys.map(({ index, bucket, versioning }) => {
    const { key, object } = replacements[index]!;
    return {
      bucket,
      key: asBytea(key),
      is_null: versioning !== 'enabled',
      is_delete_marker: object === undefined,
      size: object?.content.size ?? 0,
      etag: object?.etag ?? '',
      extents: object?.content.extents ?? [],
      details: object?.details ?? {},
    };
  });
  const inserted = await rows<VersionRow>(
    tx,
    sql`
      insert into oss.versions as v (bucket, key, is_latest, is_null, is_delete_marker, size, etag, extents, pack, details)
      select bucket, key, true, is_null, is_delete_marker, size, etag, extents,
        (select f.id from oss.files f where jsonb_array_length(extents) = 1 and f.id = (extents -> 0 ->> 0)::bigint and f.is_pack), details
      from jsonb_to_recordset(${JSON.stringify(newVersions)}::jsonb) as fresh (
        bucket int, key bytea, is_null boolean, is_delete_marker boolean, size bigint, etag text, extents jsonb, details jsonb
      )
      returning ${VERSION_COLUMNS}`,
  );
  return inserted.map((row, i) => ({ ...row, index: lockedKeys[i]!.index, bucket: lockedKeys[i]!.bucket }));
}
