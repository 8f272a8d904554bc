import { checkDeleteConditions, type ExpectedObject } from '../core/conditions.ts';
import { checkUnlocked } from '../core/lock.ts';
import type { Condition, Removed } from '../store-contract.ts';
import { checkVersionId } from './find-version.ts';
import { lockSettingsOf } from './object-details.ts';
import type { BucketCall, ObjectCall, Operation } from './operation.ts';

export const deleteObject: Operation<ObjectCall> = async (call) => {
  const { headers, query } = call.request;
  const versionId = query.get('versionId') || undefined;
  const removed = await deleteVersionOrHide(call, call.key, versionId, {
    etag: headers['if-match'],
    size: headers['x-amz-if-match-size'] as string | undefined,
    modifiedAt: headers['x-amz-if-match-last-modified-time'] as string | undefined,
  });
  return {
    status: 204,
    headers: { 'x-amz-version-id': removed.versionId ?? versionId, 'x-amz-delete-marker': removed.isDeleteMarker ? 'true' : undefined },
  };
};

/** Deletes the named version permanently. Without one, a versioned bucket hides the object behind a delete marker, even if its version is locked. */
export function deleteVersionOrHide(
  call: BucketCall,
  key: string,
  versionId: string | undefined,
  expected: ExpectedObject,
): Promise<Removed> {
  const { store, bucket } = call;
  if (versionId !== undefined) checkVersionId(versionId);
  const hasPreconditions = Object.values(expected).some((value) => value !== undefined);
  const mayBeLocked = lockSettingsOf(bucket) !== undefined && versionId !== undefined;
  const condition: Condition = (current) => {
    checkDeleteConditions(expected, current);
    if (current && mayBeLocked) checkUnlocked(current.details, Date.now(), () => bypassesGovernance(call, key));
  };
  return store.remove(bucket.name, key, { versionId, condition: hasPreconditions || mayBeLocked ? condition : undefined });
}

/** Whether the client asks to bypass an Object Lock retention in mode GOVERNANCE. Throws if it lacks the right. */
export function bypassesGovernance({ request, bucket, allow }: BucketCall, key: string): boolean {
  if (String(request.headers['x-amz-bypass-governance-retention']).toLowerCase() !== 'true') return false;
  allow('s3:BypassGovernanceRetention', bucket, key);
  return true;
}
