import { eq, lt, type SQL, sql } from 'drizzle-orm';
import { type Database, inTransaction, type Queryable, rows } from '../../base/database.ts';
import { hasCode } from '../../base/errors.ts';
import { newId } from '../../base/ids.ts';
import { inParallel } from '../../base/in-parallel.ts';
import { isPartName } from '../../base/part-names.ts';
import type { PanguClient } from '../../pangu/contract.ts';
import type { MovedFile } from '../../pangu/participant-contract.ts';
import { S3Error } from '../core/s3-error.ts';
import { publishedEtag } from '../files/published-etag.ts';
import type { PrefixPublication } from '../files-contract.ts';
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

export interface ObjectPublication extends Omit<PrefixPublication, 'bucket'> {
  readonly bucket: { readonly id: number; readonly name: string };
  /** Keep other objects below the prefix. Without `overwrite`, only objects with the same keys conflict. */
  readonly keepsOthers?: boolean;
}

/** Atomically turns Pangu files into objects, by moving them first. Idempotent by the publication's `id`. Errors: BucketNotEmpty. */
export async function publishFiles(context: PublishContext, publication: ObjectPublication): Promise<void> {
  const { db, shard } = context;
  const ids = await inTransaction(db, (tx) => beginPublication(tx, publication));
  if (!ids) return;
  const moved = await moveFiles(context, publication.files, ids);
  await inTransaction(db, (tx) => commitPublication(tx, publication, { ids, moved, shard }));
  await inTransaction(db, deleteOldPublications);
}

/** Creates the objects, whose files are already at the paths of `ids`. Errors: BucketNotEmpty, NoSuchBucket, QuotaExceeded. */
export async function commitPublication(
  tx: Queryable,
  publication: ObjectPublication,
  { ids, moved, shard }: { ids: readonly number[]; moved: readonly MovedFile[]; shard: number },
): Promise<void> {
  const { id, bucket, prefix, overwrite, keepsOthers = false, files } = publication;
  const [state] = await tx.select({ isDone: publications.isDone }).from(publications).where(eq(publications.id, id)).for('update');
  if (state!.isDone) return;
  const newObjects: Replacement[] = files.map(({ name }, i) => ({
    bucket: bucket.name,
    key: `${prefix}${name}`,
    object: { content: wholeFile(ids[i]!, moved[i]!.size), etag: publishedEtag(moved[i]!.version), details: {} },
    ...(keepsOthers && !overwrite ? { condition: (current) => refuseExisting(current, bucket.name) } : {}),
  }));
  const newKeys = new Set(newObjects.map(({ key }) => key));
  const oldKeys = keepsOthers ? [] : await replacedKeys(tx, publication);
  const old = oldKeys.filter((key) => !newKeys.has(key)).map((key) => ({ bucket: bucket.name, key }));
  const references = new FileReferences();
  addReferences(references, ids, -1);
  const refused = (await replaceLatest(tx, [...newObjects, ...old], { shard, references })).find((outcome) => 'refused' in outcome);
  if (refused) throw refused.refused;
  await tx.update(publications).set({ isDone: true }).where(eq(publications.id, id));
}

const wholeFile = (id: number, size: number): Content => ({ size, extents: size === 0 ? [] : [[id, 0, size]] });

/** The keys below the prefix. Errors: BucketNotEmpty if the publication may not replace one of them. */
async function replacedKeys(tx: Queryable, { bucket, prefix, overwrite, ending }: ObjectPublication): Promise<string[]> {
  const keys: string[] = [];
  let after: string | undefined;
  do {
    const page = await listObjects(tx, bucket.id, { prefix, after, max: overwrite ? 1_000 : 1 });
    for (const { key } of page.objects) {
      if (!overwrite) throw new S3Error('BucketNotEmpty', `${bucket.name}/${prefix} already has objects.`);
      if (overwrite === 'parts' && !isPartName(key.slice(prefix.length), ending))
        throw new S3Error('BucketNotEmpty', `${bucket.name}/${key} is not the output of a job.`);
      keys.push(key);
    }
    after = page.next;
  } while (after !== undefined);
  return keys;
}

function refuseExisting(current: ObjectVersion | undefined, bucket: string): void {
  if (current && !current.isDeleteMarker) throw new S3Error('BucketNotEmpty', `${bucket}/${current.key} exists.`);
}

/** Adds (`sign` 1) or removes (-1) a reference to each file. An unfinished publication holds these, so that its files are not garbage-collected. */
function addReferences(references: FileReferences, files: readonly number[], sign: 1 | -1): void {
  for (const id of files) references.add({ extents: [[id, 0, 0]] }, sign);
}

/** Keeps data files for up to KEPT_MS, as a publication that never finishes. @returns its id */
export async function holdFiles(tx: Queryable, files: readonly number[]): Promise<string> {
  const [id, references] = [newId('hold'), new FileReferences()];
  addReferences(references, files, 1);
  await references.apply(tx);
  await tx.insert(publications).values({ id, files });
  return id;
}

export const deleteOldPublications = (tx: Queryable): Promise<number> =>
  deletePublications(tx, lt(publications.startedAt, new Date(Date.now() - KEPT_MS)));

/** @returns their number */
export async function deletePublications(tx: Queryable, which: SQL): Promise<number> {
  const old = await tx.delete(publications).where(which).returning();
  const references = new FileReferences();
  for (const { files, isDone } of old) if (!isDone) addReferences(references, files, -1);
  await references.apply(tx);
  return old.length;
}

/** Records the publication. @returns the file ids for its objects; undefined if it is already done */
export async function beginPublication(tx: Queryable, { id, files: wanted }: ObjectPublication): Promise<readonly number[] | undefined> {
  const [known] = await tx.select().from(publications).where(eq(publications.id, id));
  if (known) return known.isDone ? undefined : known.files;
  const files = await newFiles(tx, wanted.length);
  await tx.insert(publications).values({ id, files });
  return files;
}

async function newFiles(tx: Queryable, count: number): Promise<number[]> {
  const made = await rows<{ id: number }>(
    tx,
    sql`insert into oss.files (is_pack, reference_count) select false, 1 from generate_series(1, ${count}::int) returning id`,
  );
  return made.map(({ id }) => id);
}

async function moveFiles({ pangu }: PublishContext, files: ObjectPublication['files'], ids: readonly number[]): Promise<MovedFile[]> {
  const moved: MovedFile[] = [];
  const directories = new Set(ids.map((id) => pathOfFile(id).replace(/\/\d+$/, '')));
  for (const directory of directories) await pangu.mkdir(directory, { recursive: true });
  await inParallel(ids.entries(), MOVES_AT_ONCE, async ([i, id]) => {
    const path = pathOfFile(id);
    await pangu.rename(files[i]!.from, path).catch(async (error) => {
      // An interrupted attempt may have moved the file already.
      if (!hasCode(error, 'ENOENT')) throw error;
      await pangu.stat(path).catch(() => {
        throw error;
      });
    });
    moved[i] = await pangu.stat(path);
  });
  return moved;
}
