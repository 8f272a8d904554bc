import type { StepPacer } from '../../base/pace.ts';
import { type ExpiredVersion, expiredUpload, expiredVersions, type LifecycleRule } from '../core/lifecycle.ts';
import { isLocked } from '../core/lock.ts';
import { S3Error } from '../core/s3-error.ts';
import type { Bucket, ObjectVersion } from '../store-contract.ts';
import type { WorkContext, WorkStepRunner } from './context.ts';
import { endUpload } from './end-upload.ts';

const PAGE = 1_000;

interface Cursor {
  readonly bucket: string;
  /** The last key that was evaluated. */
  readonly key?: string;
}

/** One step of the workflow `ossLifecycle`, limited in time and rate: applies the buckets' lifecycle rules to each key with all its versions. */
export const lifecycle: WorkStepRunner = async (context, { bucket: onlyBucket }, pace, cursor) => {
  const { store } = context;
  const position = cursor === undefined ? undefined : (JSON.parse(cursor) as Cursor);
  const all = onlyBucket === undefined ? await store.buckets() : [await store.bucket(onlyBucket)];
  for (const { name, ...bucket } of all) {
    const rules = lifecycleRulesOf(bucket);
    if (!rules || (position && name < position.bucket)) continue;
    try {
      const rest = await applyRulesToBucket(
        context,
        { bucket: name, rules, after: position?.bucket === name ? position.key : undefined },
        pace,
      );
      if (rest) return { done: false, cursor: JSON.stringify(rest) };
    } catch (error) {
      const isRemoved = error instanceof S3Error && error.code === 'NoSuchBucket';
      if (!isRemoved) throw error;
    }
  }
  return { done: true };
};

/** @returns the cursor to resume from, if the step's time is up */
async function applyRulesToBucket(
  context: WorkContext,
  { bucket, rules, after }: { bucket: string; rules: readonly LifecycleRule[]; after: string | undefined },
  pace: StepPacer,
): Promise<Cursor | undefined> {
  for (let last = after; ; ) {
    const page = await nextKeys(context.store, bucket, last);
    for (const versions of page.keys) {
      await removeExpired(context, bucket, expiredVersions(rules, versions, context.nowMs()), pace);
      if (!pace.hasTime) return { bucket, key: versions[0]!.key };
    }
    if (page.last === undefined) break;
    last = page.last;
  }
  await abortExpiredUploads(context, bucket, rules);
  return undefined;
}

export const lifecycleRulesOf = ({ settings }: Pick<Bucket, 'settings'>): readonly LifecycleRule[] | undefined => {
  const rules = settings.lifecycle as readonly LifecycleRule[] | undefined;
  return rules?.some(({ enabled }) => enabled) ? rules : undefined;
};

/** The next keys, each with all its versions; a key that may continue on the next page is left out. `last` is set if there are more. */
async function nextKeys(
  store: WorkContext['store'],
  bucket: string,
  after: string | undefined,
): Promise<{ keys: ObjectVersion[][]; last?: string }> {
  const keys: ObjectVersion[][] = [];
  let next: { key: string; versionId?: string } | undefined = after === undefined ? undefined : { key: after };
  do {
    const page = await store.listVersions(bucket, { max: PAGE, after: next?.key, afterVersion: next?.versionId });
    for (const version of page.versions) {
      if (keys.at(-1)?.at(0)?.key === version.key) keys.at(-1)!.push(version);
      else keys.push([version]);
    }
    next = page.next;
  } while (next && keys.length < 2);
  if (!next) return { keys };
  keys.pop();
  return { keys, last: keys.at(-1)![0]!.key };
}

async function removeExpired(
  { store, log, nowMs }: WorkContext,
  bucket: string,
  all: readonly ExpiredVersion[],
  pace: StepPacer,
): Promise<void> {
  for (const { version, rule, how } of all) {
    const { key, versionId, content, details } = version;
    if (how === 'remove' && isLocked(details, nowMs())) continue;
    // `remove` deletes this version for good; otherwise the key is deleted, which under versioning adds a delete marker.
    // The delete is conditional, because the object may have been overwritten since it was listed.
    let isSame = true;
    const condition = (current: ObjectVersion | undefined): void => {
      isSame = current?.versionId === versionId && current.modifiedAtMs === version.modifiedAtMs;
      if (!isSame) throw new ObjectChanged();
    };
    await store.remove(bucket, key, { condition, ...(how === 'remove' ? { versionId } : {}) }).catch((error) => {
      if (!(error instanceof ObjectChanged)) throw error;
    });
    if (!isSame) continue;
    log.info({ bucket, key, versionId, rule }, 'oss.expired');
    await pace.record(1, content.size);
  }
}

class ObjectChanged extends Error {}

async function abortExpiredUploads({ store, nowMs }: WorkContext, bucket: string, rules: readonly LifecycleRule[]): Promise<void> {
  let next: { key: string; id?: string } | undefined;
  do {
    const page = await store.uploads(bucket, { max: PAGE, after: next?.key, afterId: next?.id });
    for (const upload of page.uploads) if (expiredUpload(rules, upload, nowMs())) await endUpload(store, upload);
    next = page.next;
  } while (next);
}
