import { childrenOf, textOf, xmlDocument, xmlGroup, xmlText } from '../core/xml.ts';
import { S3Error } from '../error.ts';
import { deleteVersionOrHide } from './delete-object.ts';
import type { BucketCall, Operation } from './operation.ts';
import { readDocument } from './read-document.ts';

const KEYS_MAX = 1000;
/** Concurrent deletes. More would only wait for the same row locks. */
const AT_ONCE = 50;

interface ObjectToDelete {
  readonly key: string;
  readonly versionId: string | undefined;
  readonly etag: string | undefined;
  readonly size: string | undefined;
  readonly modifiedAt: string | undefined;
}

/** S3's DeleteObjects. Each key is authorized (`call.allow`) and deleted separately, and has its own result or error in the response. */
export const deleteObjects: Operation<BucketCall> = async (call) => {
  const document = await readDocument(call.request.body);
  const wanted = childrenOf(document, 'Object').map((object): ObjectToDelete => {
    const key = textOf(object, 'Key');
    if (!key) throw new S3Error('MalformedXML');
    return {
      key,
      versionId: textOf(object, 'VersionId') || undefined,
      etag: textOf(object, 'ETag'),
      size: textOf(object, 'Size'),
      modifiedAt: textOf(object, 'LastModifiedTime'),
    };
  });
  if (document.name !== 'Delete' || wanted.length > KEYS_MAX) throw new S3Error('MalformedXML');
  const isQuiet = textOf(document, 'Quiet') === 'true';
  const results: string[] = [];
  for (let at = 0; at < wanted.length; at += AT_ONCE) {
    results.push(...(await Promise.all(wanted.slice(at, at + AT_ONCE).map((each) => removeOne(call, each, isQuiet)))));
  }
  return { body: xmlDocument('DeleteResult', ...results) };
};

async function removeOne(call: BucketCall, { key, versionId, ...expected }: ObjectToDelete, isQuiet: boolean): Promise<string> {
  const name = xmlText('Key', key) + xmlText('VersionId', versionId);
  try {
    call.allow(versionId === undefined ? 's3:DeleteObject' : 's3:DeleteObjectVersion', call.bucket, key);
    const removed = await deleteVersionOrHide(call, key, versionId, expected);
    if (isQuiet) return '';
    const isMarker = removed.isDeleteMarker || (versionId !== undefined ? false : undefined);
    const marker =
      xmlText('DeleteMarker', isMarker) + xmlText('DeleteMarkerVersionId', removed.isDeleteMarker ? removed.versionId : undefined);
    return xmlGroup('Deleted', name, marker);
  } catch (error) {
    if (!(error instanceof S3Error)) throw error;
    return xmlGroup('Error', name, xmlText('Code', error.code), xmlText('Message', error.message));
  }
}
