import { eq, sql } from 'drizzle-orm';
import { Batcher } from '../../base/batcher.ts';
import { type Database, inTransaction, type Queryable, sqlState } from '../../base/database.ts';
import { S3Error } from '../error.ts';
import type { Bucket, ObjectStore } from '../store-contract.ts';
import { buckets, parts, uploads, versions } from '../tables.ts';
import { FileReferences } from './files.ts';

type BucketRow = typeof buckets.$inferSelect;
const UNIQUE_VIOLATION = '23505';
/** TTL of the bucket cache: other processes may miss a change for this long. Object writes read the bucket's row instead. */
const CACHE_TTL_MS = 1_000;

/** The table of buckets, with a short-lived cache. Concurrent lookups are batched into one statement. */
export class Buckets {
  readonly #db: Database;
  readonly #lookUps: Batcher<string, BucketRow | undefined>;
  readonly #cache = new Map<string, { row: BucketRow; untilMs: number }>();
  /** Counts this process's bucket changes, so that a lookup that overlaps one is not cached. */
  #changes = 0;

  constructor(db: Database) {
    this.#db = db;
    this.#lookUps = new Batcher({
      concurrency: 2,
      batchSizeMax: 500,
      work: async (names) => {
        const found = await db
          .select()
          .from(buckets)
          .where(sql`${buckets.name} in (select jsonb_array_elements_text(${JSON.stringify([...new Set(names)])}::jsonb))`);
        const byName = new Map(found.map((row) => [row.name, row]));
        return names.map((name) => byName.get(name));
      },
      onItemFailed: (_, error) => Promise.reject(error),
    });
  }

  /** Errors: NoSuchBucket. */
  async row(name: string): Promise<BucketRow> {
    const cached = this.#cache.get(name);
    if (cached && cached.untilMs > performance.now()) return cached.row;
    const changesBefore = this.#changes;
    const row = await this.#lookUps.add(name);
    if (!row) {
      this.#cache.delete(name);
      throw new S3Error('NoSuchBucket', undefined, { BucketName: name });
    }
    if (changesBefore === this.#changes) this.#cache.set(name, { row, untilMs: performance.now() + CACHE_TTL_MS });
    return row;
  }

  #changed(name: string): void {
    this.#changes++;
    this.#cache.delete(name);
  }

  async find(name: string): Promise<Bucket> {
    return toBucket(await this.row(name));
  }

  async list(): Promise<Bucket[]> {
    return (await this.#db.select().from(buckets).orderBy(sql`${buckets.name} collate "C"`)).map(toBucket);
  }

  async create({ name, owner, settings, versioning = 'off' }: Parameters<ObjectStore['createBucket']>[0]): Promise<void> {
    try {
      await this.#db.insert(buckets).values({ name, owner, settings: { ...settings }, versioning });
    } catch (error) {
      if (sqlState(error) !== UNIQUE_VIOLATION) throw error;
      const existing = await this.row(name);
      throw new S3Error(existing.owner === owner ? 'BucketAlreadyOwnedByYou' : 'BucketAlreadyExists', undefined, { BucketName: name });
    }
  }

  async change(name: string, { settings = {}, ...rest }: Parameters<ObjectStore['changeBucket']>[1]): Promise<void> {
    const removed = Object.keys(settings).filter((key) => settings[key] === null);
    const set = Object.fromEntries(Object.entries(settings).filter(([, value]) => value !== null));
    const changed = await this.#db
      .update(buckets)
      .set({
        ...rest,
        settings: sql`(${buckets.settings} - array(select jsonb_array_elements_text(${JSON.stringify(removed)}::jsonb))) || ${JSON.stringify(set)}::jsonb`,
      })
      .where(eq(buckets.name, name))
      .returning({ id: buckets.id });
    this.#changed(name);
    if (changed.length === 0) throw new S3Error('NoSuchBucket', undefined, { BucketName: name });
  }

  async remove(name: string): Promise<void> {
    this.#changed(name);
    const { id } = await this.row(name);
    await inTransaction(this.#db, async (tx) => {
      // Concurrent object writes wait for this row lock, and then find no bucket.
      await tx.select({ id: buckets.id }).from(buckets).where(eq(buckets.id, id)).for('update');
      const [version] = await tx.select({ key: versions.key }).from(versions).where(eq(versions.bucket, id)).limit(1);
      if (version) throw new S3Error('BucketNotEmpty', undefined, { BucketName: name });
      await releaseUploadParts(tx, id);
      await tx.delete(buckets).where(eq(buckets.id, id));
    });
    this.#changed(name);
  }
}

async function releaseUploadParts(tx: Queryable, bucket: number): Promise<void> {
  const references = new FileReferences();
  const found = await tx
    .select({ extents: parts.extents })
    .from(parts)
    .innerJoin(uploads, eq(uploads.id, parts.upload))
    .where(eq(uploads.bucket, bucket));
  for (const part of found) references.add(part, -1);
  await references.apply(tx);
}

function toBucket({ id: _, createdAt, ...rest }: BucketRow): Bucket {
  return { ...rest, createdAtMs: createdAt.getTime() };
}
