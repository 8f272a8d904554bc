import { and, asc, eq, gt } from 'drizzle-orm';
import { type Database, inTransaction, type Queryable, sqlState } from '../../base/database.ts';
import { newId } from '../../base/ids.ts';
import { S3Error } from '../error.ts';
import type { Content, ObjectStore, ObjectVersion, Part, Upload } from '../store-contract.ts';
import { parts, uploads } from '../tables.ts';
import { FileReferences } from './files.ts';
import { replaceLatest } from './replace.ts';
import { toVersion } from './version-row.ts';

const FOREIGN_KEY_VIOLATION = '23503';

/**
 * Multipart uploads and their parts, as rows in Postgres. Parts hold references to data files, whose counts `FileReferences` updates. Each bucket's
 * size is counted in several rows, to reduce lock contention; `shard` is the number of the row that this process updates.
 */
export class Uploads {
  readonly #db: Database;
  readonly #shard: number;
  readonly #bucketId: (name: string) => Promise<number>;

  constructor(db: Database, { shard, bucketId }: { shard: number; bucketId: (name: string) => Promise<number> }) {
    this.#db = db;
    this.#shard = shard;
    this.#bucketId = bucketId;
  }

  async start({ bucket, key, owner, details }: Parameters<ObjectStore['startUpload']>[0]): Promise<Upload> {
    const row = { id: newId('upload'), bucket: await this.#bucketId(bucket), key, owner, details };
    const [{ startedAt }] = (await this.#db.insert(uploads).values(row).returning({ startedAt: uploads.startedAt })) as [
      { startedAt: Date },
    ];
    return { ...row, bucket, startedAtMs: startedAt.getTime() };
  }

  async find(bucket: string, key: string, id: string): Promise<Upload> {
    const bucketId = await this.#bucketId(bucket);
    const [row] = await this.#db
      .select()
      .from(uploads)
      .where(and(eq(uploads.id, id), eq(uploads.bucket, bucketId)));
    if (row?.key !== key) throw noSuchUpload(id);
    const { startedAt, ...rest } = row;
    return { ...rest, bucket, startedAtMs: startedAt.getTime() };
  }

  putPart({ id }: Pick<Upload, 'id'>, { content, ...part }: Omit<Part, 'modifiedAtMs'>): Promise<Part> {
    const { size, extents } = content;
    return inTransaction(this.#db, async (tx) => {
      // This lock makes a concurrent completion wait for the part; if the completion was first, no upload is found.
      const [upload] = await tx.select({ id: uploads.id }).from(uploads).where(eq(uploads.id, id)).for('key share');
      if (!upload) throw noSuchUpload(id);
      const isThis = and(eq(parts.upload, id), eq(parts.number, part.number));
      const references = new FileReferences();
      for (const old of await tx.delete(parts).where(isThis).returning({ extents: parts.extents })) references.add(old, -1);
      references.add(content, 1);
      const row = { upload: id, number: part.number, etag: part.etag, size, extents, checksum: part.checksum ?? null };
      const [inserted] = await tx.insert(parts).values(row).returning({ modifiedAt: parts.modifiedAt });
      await references.apply(tx);
      return { ...part, content, modifiedAtMs: inserted!.modifiedAt.getTime() };
    }).catch((error) => {
      throw sqlState(error) === FOREIGN_KEY_VIOLATION ? noSuchUpload(id) : error;
    });
  }

  parts({ id }: Pick<Upload, 'id'>, options?: { after?: number; max?: number }): Promise<Part[]> {
    return partsOf(this.#db, id, options);
  }

  complete(
    { id, bucket, key }: Upload,
    numbers: readonly number[],
    object: Parameters<ObjectStore['completeUpload']>[2],
  ): Promise<ObjectVersion> {
    return inTransaction(this.#db, async (tx) => {
      const [upload] = await tx.select({ id: uploads.id }).from(uploads).where(eq(uploads.id, id)).for('update');
      if (!upload) throw noSuchUpload(id);
      const all = await partsOf(tx, id);
      const byNumber = new Map(all.map((part) => [part.number, part]));
      const chosen = numbers.map((number) => {
        const part = byNumber.get(number);
        if (!part) throw new S3Error('InvalidPart');
        return part;
      });
      const references = new FileReferences();
      for (const { content } of all) references.add(content, -1);
      const { condition, ...rest } = object;
      const replacement = { bucket, key, object: { ...rest, content: joined(chosen) }, condition };
      const [outcome] = await replaceLatest(tx, [replacement], { shard: this.#shard, references });
      if ('refused' in outcome!) throw outcome.refused;
      await tx.delete(uploads).where(eq(uploads.id, id));
      return toVersion(outcome!.row!);
    });
  }

  abort({ id }: Pick<Upload, 'id'>): Promise<void> {
    return inTransaction(this.#db, async (tx) => {
      const [upload] = await tx.select({ id: uploads.id }).from(uploads).where(eq(uploads.id, id)).for('update');
      if (!upload) throw noSuchUpload(id);
      const references = new FileReferences();
      for (const { content } of await partsOf(tx, id)) references.add(content, -1);
      await references.apply(tx);
      await tx.delete(uploads).where(eq(uploads.id, id));
    });
  }
}

const noSuchUpload = (id: string): S3Error => new S3Error('NoSuchUpload', undefined, { UploadId: id });

async function partsOf(db: Queryable, upload: string, { after = 0, max }: { after?: number; max?: number } = {}): Promise<Part[]> {
  const query = db
    .select()
    .from(parts)
    .where(and(eq(parts.upload, upload), gt(parts.number, after)))
    .orderBy(asc(parts.number));
  return (await (max === undefined ? query : query.limit(max))).map(({ number, etag, size, extents, checksum, modifiedAt }) => ({
    number,
    etag,
    content: { size, extents },
    modifiedAtMs: modifiedAt.getTime(),
    ...(checksum ? { checksum } : {}),
  }));
}

const joined = (all: readonly Part[]): Content => ({
  size: all.reduce((sum, { content }) => sum + content.size, 0),
  extents: all.flatMap(({ content }) => content.extents),
});
