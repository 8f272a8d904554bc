/** S3's calls on an object's tags (`?tagging`). The tags are part of the `details` (metadata) of one object version. */
import { parseObjectTags, type Tags, tagSetXml } from '../core/tags.ts';
import { xmlDocument } from '../core/xml.ts';
import type { ObjectVersion } from '../store-contract.ts';
import { findVersion } from './find-version.ts';
import type { ObjectCall, Operation, S3Response } from './operation.ts';
import { readDocument } from './read-document.ts';

export const putObjectTagging: Operation<ObjectCall> = async (call) => {
  const tags = parseObjectTags(await readDocument(call.request.body));
  return { headers: versionHeader(call, await changeTags(call, tags)) };
};

export const getObjectTagging: Operation<ObjectCall> = async (call) => {
  const { request, store, bucket, key } = call;
  const version = await findVersion(store, bucket, key, request.query.get('versionId'));
  return { headers: versionHeader(call, version), body: xmlDocument('Tagging', tagSetXml(version.details.tags ?? {})) };
};

export const deleteObjectTagging: Operation<ObjectCall> = async (call) => ({
  status: 204,
  headers: versionHeader(call, await changeTags(call, undefined)),
});

async function changeTags({ request, store, bucket, key }: ObjectCall, tags: Tags | undefined): Promise<ObjectVersion> {
  const { versionId } = await findVersion(store, bucket, key, request.query.get('versionId'));
  return store.changeDetails(bucket.name, key, versionId, ({ details: { tags: _, ...rest } }) => (tags ? { ...rest, tags } : rest));
}

const versionHeader = ({ bucket }: ObjectCall, { versionId }: ObjectVersion): S3Response['headers'] => ({
  'x-amz-version-id': bucket.versioning === 'off' ? undefined : versionId,
});
