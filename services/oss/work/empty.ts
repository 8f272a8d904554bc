import { inParallel } from '../../base/in-parallel.ts';
import { quantity } from '../../base/units.ts';
import { isLocked } from '../core/lock.ts';
import { OssWorkError } from '../work-contract.ts';
import type { WorkStepRunner } from './context.ts';
import { endUpload } from './end-upload.ts';

const PAGE = 200;

/**
 * One step of the workflow `ossEmpty`: removes a bucket's object versions, except those under Object Lock, then its unfinished multipart uploads.
 * `pace` limits the step's time and rate. The cursor holds the last version handled, and the number of locked versions so far (`left`).
 */
export const empty: WorkStepRunner = async ({ store, nowMs }, { bucket, removeBucket }, pace, cursor) => {
  let after = cursor === undefined ? undefined : (JSON.parse(cursor) as { key: string; versionId?: string; left: number });
  let lockedCount = after?.left ?? 0;
  // Without versioning, every version is the latest, and such deletes can be batched into shared transactions.
  const isUnversioned = (await store.bucket(bucket!)).versioning === 'off';
  while (pace.hasTime) {
    const { versions, next } = await store.listVersions(bucket!, { max: PAGE, after: after?.key, afterVersion: after?.versionId });
    let started = 0;
    await inParallel(
      versions,
      isUnversioned ? pace.atOnce(PAGE) : 1,
      async ({ key, versionId, content, details }) => {
        started++;
        if (isLocked(details, nowMs())) {
          lockedCount++;
          return;
        }
        await store.remove(bucket!, key, isUnversioned ? {} : { versionId });
        await pace.record(1, content.size);
      },
      () => started === 0 || pace.hasTime,
    );
    const resumeAfter = started < versions.length ? versions[started - 1] : next;
    if (resumeAfter) {
      after = { key: resumeAfter.key, versionId: resumeAfter.versionId, left: lockedCount };
      continue;
    }
    for (const upload of (await store.uploads(bucket!, { max: PAGE })).uploads) await endUpload(store, upload);
    if ((await store.uploads(bucket!, { max: 1 })).uploads.length > 0) continue;
    const message =
      lockedCount > 0
        ? quantity(lockedCount, 'version is locked against deletion and stays', 'versions are locked against deletion and stay')
        : '';
    if (message && removeBucket) throw new OssWorkError('WorkFailed', `${bucket} is not removed: ${message}`);
    if (removeBucket) await store.removeBucket(bucket!);
    return { done: true, message };
  }
  return { done: false, ...(after ? { cursor: JSON.stringify(after) } : {}) };
};
