import { randomBytes } from 'node:crypto';
import { eq, lt, sql } from 'drizzle-orm';
import { type Database, inTransaction, type Queryable, rows } from '../../base/database.ts';
import { hasCode } from '../../base/errors.ts';
import { inParallel } from '../../base/in-parallel.ts';
import type { PanguClient } from '../../pangu/contract.ts';
import { S3Error } from '../core/s3-error.ts';
import type { Content, ObjectVersion } from '../store-contract.ts';
import { publications } from '../tables.ts';
import { FileReferences, pathOfFile } from './files.ts';
import { listObjects } from './list.ts';
import { type Replacement, replaceLatest } from './replace.ts';

const MOVES_AT_ONCE = 16;
/** How long publication ids are remembered; no retry comes later than this. */
const KEPT_MS = 30 * 86_400_000;

export interface PublishContext {
  db: Database;
  pangu: Pick<PanguClient, 'mkdir' | 'rename' | 'stat'>;
  shard: number;
}

export interface ObjectPublication {
  readonly id: string;
  readonly bucket: { readonly id: number; readonly name: string };
  readonly prefix: string;
  readonly overwrite: boolean;
  /** Keep other objects below the prefix. Without `overwrite`, only objects with the same keys conflict. */
  readonly keepsOthers?: boolean;
  readonly files: readonly { readonly from: string; readonly name: string }[];
}

/** Atomically turns Pangu files (a job's output) into objects, by moving them. Idempotent by the publication's `id`. Errors: BucketNotEmpty. */
export async function publishFiles(context: PublishContext, publication: ObjectPublication): Promise<void> {
  const { db, shard } = context;
  const { id, bucket, prefix, overwrite, keepsOthers = false, files } = publication;
  const ids = await begin(db, id, files.length);
  if (!ids) return;
  const contents = await moveFiles(context, files, ids);
  await inTransaction(db, async (tx) => {
    const [state] = await tx.select({ isDone: publications.isDone }).from(publications).where(eq(publications.id, id)).for('update');
    if (state!.isDone) return;
    const newObjects: Replacement[] = files.map(({ name }, i) => ({
      bucket: bucket.name,
      key: `${prefix}${name}`,
      // A random ETag in multipart format, which clients don't take for an MD5.
      object: { content: contents[i]!, etag: `${randomBytes(16).toString('hex')}-1`, details: {} },
      ...(keepsOthers && !overwrite ? { condition: (current) => refuseExisting(current, bucket.name) } : {}),
    }));
    const names = new Set(newObjects.map(({ key }) => key));
    const old: Replacement[] = [];
    for (let after: string | undefined; !keepsOthers; ) {
      const page = await listObjects(tx, bucket.id, { prefix, after, max: overwrite ? 1_000 : 1 });
      if (page.objects.length > 0 && !overwrite) throw new S3Error('BucketNotEmpty', `${bucket.name}/${prefix} already has objects.`);
      old.push(...page.objects.filter(({ key }) => !names.has(key)).map(({ key }) => ({ bucket: bucket.name, key })));
      if (page.next === undefined) break;
      after = page.next;
    }
    const references = new FileReferences();
    addReferences(references, ids, -1);
    const refused = (await replaceLatest(tx, [...newObjects, ...old], { shard, references })).find((outcome) => 'refused' in outcome);
    if (refused) throw refused.refused;
    await tx.update(publications).set({ isDone: true }).where(eq(publications.id, id));
  });
  await deleteOldPublications(db);
}

function refuseExisting(current: ObjectVersion | undefined, bucket: string): void {
  if (current && !current.isDeleteMarker) throw new S3Error('BucketNotEmpty', `${bucket}/${current.key} exists.`);
}

/** Adds (`sign` 1) or removes (-1) a reference to each file. An unfinished publication holds these, so that its files are not garbage-collected. */
function addReferences(references: FileReferences, files: readonly number[], sign: 1 | -1): void {
  for (const id of files) references.add({ extents: [[id, 0, 0]] }, sign);
}

function deleteOldPublications(db: Database): Promise<void> {
  return inTransaction(db, async (tx) => {
    const old = await tx
      .delete(publications)
      .where(lt(publications.startedAt, new Date(Date.now() - KEPT_MS)))
      .returning();
    const references = new FileReferences();
    for (const { files, isDone } of old) if (!isDone) addReferences(references, files, -1);
    await references.apply(tx);
  });
}

/** Records the publication. @returns the file ids for its objects; undefined if it is already done */
async function begin(db: Database, id: string, count: number): Promise<readonly number[] | undefined> {
  return inTransaction(db, async (tx) => {
    const [known] = await tx.select().from(publications).where(eq(publications.id, id));
    if (known) return known.isDone ? undefined : known.files;
    const files = await newFiles(tx, count);
    await tx.insert(publications).values({ id, files });
    return files;
  });
}

async function newFiles(tx: Queryable, count: number): Promise<number[]> {
  const made = await rows<{ id: number }>(
    tx,
    sql`insert into oss.files (is_pack, reference_count) select false, 1 from generate_series(1, ${count}::int) returning id`,
  );
  return made.map(({ id }) => id);
}

async function moveFiles({ pangu }: PublishContext, files: ObjectPublication['files'], ids: readonly number[]): Promise<Content[]> {
  const contents: Content[] = [];
  const directories = new Set(ids.map((id) => pathOfFile(id).replace(/\/\d+$/, '')));
  for (const directory of directories) await pangu.mkdir(directory, { recursive: true });
  await inParallel(
    ids.entries(),
    MOVES_AT_ONCE,
    () => true,
    async ([i, id]) => {
      const path = pathOfFile(id);
      await pangu.rename(files[i]!.from, path).catch(async (error) => {
        // An interrupted attempt may have moved the file already.
        if (!hasCode(error, 'ENOENT')) throw error;
        await pangu.stat(path).catch(() => {
          throw error;
        });
      });
      const { size } = await pangu.stat(path);
      contents[i] = { size, extents: size === 0 ? [] : [[id, 0, size]] };
    },
  );
  return contents;
}
