import { type SQL, sql } from 'drizzle-orm';
import { type Queryable, rows } from '../../base/database.ts';
import { afterKey, afterPrefix, commonPrefixOf } from '../core/key-order.ts';
import type { ListOptions, ObjectPage, ObjectVersion, Upload, UploadPage, VersionPage } from '../store-contract.ts';
import { parseVersionId, toVersion, VERSION_COLUMNS, type VersionRow } from './version-row.ts';

/** The key range of an S3 listing, as bytes. Without `end`, it is unbounded. */
interface Range {
  readonly start: Uint8Array;
  readonly end?: Uint8Array | undefined;
}

const bytesOf = (text: string): Buffer => Buffer.from(text, 'utf8');

function rangeOf({ prefix = '', delimiter = '', after }: ListOptions): Range {
  const start = bytesOf(prefix);
  const end = afterPrefix(start);
  if (after === undefined) return { start, end };
  const common = commonPrefixOf(after, prefix, delimiter);
  const next = common === after ? afterPrefix(bytesOf(after))! : afterKey(bytesOf(after));
  return { start: Buffer.compare(next, start) > 0 ? next : start, end };
}

const within = ({ start, end }: Range): SQL => (end ? sql`v.key >= ${start} and v.key < ${end}` : sql`v.key >= ${start}`);

export async function listObjects(db: Queryable, bucket: number, options: ListOptions): Promise<ObjectPage> {
  const { max, delimiter = '', prefix = '' } = options;
  if (max === 0) return { objects: [], prefixes: [] };
  const range = rangeOf(options);
  const found =
    delimiter === '' ? await latestIn(db, bucket, range, max + 1) : await groupedIn(db, bucket, range, { prefix, delimiter, max: max + 1 });
  const entries = found.map(({ row, common }) => (common === undefined ? toVersion(row) : common));
  const page = entries.slice(0, max);
  const last = page.at(-1);
  return {
    objects: page.filter((entry) => typeof entry !== 'string'),
    prefixes: page.filter((entry) => typeof entry === 'string'),
    ...(entries.length > max ? { next: typeof last === 'string' ? last : last!.key } : {}),
  };
}

interface Found {
  readonly row: VersionRow;
  readonly common?: string;
}

async function latestIn(db: Queryable, bucket: number, range: Range, max: number): Promise<Found[]> {
  const found = await rows<VersionRow>(
    db,
    sql`
      select ${VERSION_COLUMNS} from oss.versions v
      where v.bucket = ${bucket} and v.is_latest and not v.is_delete_marker and ${within(range)} order by v.key limit ${max}`,
  );
  return found.map((row) => ({ row }));
}

/**
 * Lists with a delimiter by a skip scan: from the first key below a common prefix, it jumps to the end of that prefix, so the cost depends only on
 * the page size. `cut` is the 1-based position of the delimiter after `prefix`, or 0 if the key has none.
 */
async function groupedIn(
  db: Queryable,
  bucket: number,
  { start, end }: Range,
  { prefix, delimiter, max }: { prefix: string; delimiter: string; max: number },
): Promise<Found[]> {
  const [skipped, separator] = [bytesOf(prefix).length, bytesOf(delimiter)];
  const next = (from: SQL): SQL => sql`
    select ${VERSION_COLUMNS}, position(${separator}::bytea in substring(v.key from ${skipped + 1}::int)) as cut from oss.versions v
    where v.bucket = ${bucket} and v.is_latest and not v.is_delete_marker and v.key >= ${from} ${end ? sql`and v.key < ${end}` : sql``}
    order by v.key limit 1`;
  const length = sql`(${skipped + separator.length - 1}::int + p.cut)`;
  const found = await rows<VersionRow & { cut: number }>(
    db,
    sql`
      with recursive page as (
        (${next(sql`${start}::bytea`)})
        union all
        select n.* from page p cross join lateral (${next(sql`
          case when p.cut = 0 then p.key || '\\x00'::bytea
          else set_byte(substring(p.key for ${length}), ${length} - 1, get_byte(p.key, ${length} - 1) + 1) end`)}) n
      )
      select * from page limit ${max}`,
  );
  return found.map(({ cut, ...row }) => {
    if (cut === 0) return { row };
    return { row, common: row.key.toString('utf8', 0, skipped + cut - 1 + separator.length) };
  });
}

/** With `afterVersion`, the listing starts with the older versions of the key `after`. Without it, that key is skipped. */
export async function listVersions(
  db: Queryable,
  bucket: number,
  options: ListOptions & { afterVersion?: string | undefined },
): Promise<VersionPage> {
  const { after, afterVersion } = options;
  const sequence = after === undefined || afterVersion === undefined ? undefined : await sequenceOf(db, bucket, after, afterVersion);
  const older = (from: Uint8Array): SQL =>
    sequence === undefined
      ? sql``
      : sql`or (v.key = ${bytesOf(after!)} and v.sequence < ${sequence} and ${from}::bytea <= ${afterKey(bytesOf(after!))}::bytea)`;
  const page = await grouped(options, async (range, max) => {
    const found = await rows<VersionRow>(
      db,
      sql`
        select ${VERSION_COLUMNS} from oss.versions v where v.bucket = ${bucket} and (${within(range)} ${older(range.start)})
        order by v.key, v.sequence desc limit ${max}`,
    );
    return found.map(toVersion);
  });
  const { last, entries, prefixes } = page;
  return {
    versions: entries,
    prefixes,
    ...(last === undefined ? {} : { next: typeof last === 'string' ? { key: last } : { key: last.key, versionId: last.versionId } }),
  };
}

async function sequenceOf(db: Queryable, bucket: number, key: string, versionId: string): Promise<number | undefined> {
  const version = parseVersionId(versionId);
  if (!version?.isNull) return version?.sequence;
  const [row] = await rows<{ sequence: number }>(
    db,
    sql`select sequence from oss.versions where bucket = ${bucket} and key = ${bytesOf(key)} and is_null limit 1`,
  );
  // If the marker's version was deleted since, list all versions of the key: the client may be deleting them all.
  return row?.sequence ?? Number.MAX_SAFE_INTEGER;
}

/** With `afterId`, the listing starts with the later uploads of the key `after` (all, if that upload has ended). Without it, that key is skipped. */
export async function listUploads(
  db: Queryable,
  bucket: { id: number; name: string },
  options: ListOptions & { afterId?: string | undefined },
): Promise<UploadPage> {
  const { after, afterId } = options;
  const later = (from: Uint8Array): SQL =>
    after === undefined || afterId === undefined
      ? sql``
      : sql`or (v.key = ${bytesOf(after)}
          and coalesce((select (v.started_at, v.id) > (m.started_at, m.id) from oss.uploads m where m.id = ${afterId}), true)
          and ${from}::bytea <= ${afterKey(bytesOf(after))}::bytea)`;
  const { last, entries, prefixes } = await grouped(options, async (range, max) => {
    const found = await rows<Omit<Upload, 'key' | 'bucket'> & { key: Buffer }>(
      db,
      sql`
        select id, key, owner, details, floor(extract(epoch from started_at) * 1000)::float8 as "startedAtMs" from oss.uploads v
        where v.bucket = ${bucket.id} and (${within(range)} ${later(range.start)}) order by v.key, v.started_at, v.id limit ${max}`,
    );
    return found.map((row): Upload => ({ ...row, bucket: bucket.name, key: row.key.toString('utf8') }));
  });
  return {
    uploads: entries,
    prefixes,
    ...(last === undefined ? {} : { next: typeof last === 'string' ? { key: last } : { key: last.key, id: last.id } }),
  };
}

/** Reads a page of entries and rolls them up into common prefixes. `last`, set if more follow, is the page's last entry or prefix. */
async function grouped<Entry extends Pick<ObjectVersion | Upload, 'key'>>(
  options: ListOptions,
  read: (range: Range, max: number) => Promise<Entry[]>,
): Promise<{ entries: Entry[]; prefixes: string[]; last?: Entry | string }> {
  const { max, delimiter = '', prefix = '' } = options;
  const entries: Entry[] = [];
  const prefixes: string[] = [];
  let last: Entry | string | undefined;
  let range = rangeOf(options);
  while (max > 0) {
    const wanted = max - entries.length - prefixes.length + 1;
    const found = await read(range, wanted);
    let common: string | undefined;
    for (const entry of found) {
      if (entries.length + prefixes.length === max) return { entries, prefixes, last: last! };
      common = commonPrefixOf(entry.key, prefix, delimiter);
      if (common !== undefined) break;
      entries.push(entry);
      last = entry;
    }
    if (common === undefined) break;
    prefixes.push(common);
    last = common;
    range = { ...range, start: afterPrefix(bytesOf(common))! };
  }
  return { entries, prefixes };
}
