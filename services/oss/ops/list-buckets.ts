import { succeedsSync } from '../../base/errors.ts';
import { xmlDocument, xmlGroup, xmlText } from '../core/xml.ts';
import { S3Error } from '../error.ts';
import type { Operation, ServiceCall } from './operation.ts';
import { isoSeconds, ownerXml } from './response-xml.ts';

const PAGE_MAX = 10_000;

/** S3's ListBuckets: the buckets that the caller owns or may list. `allow` throws if the caller lacks the right. */
export const listBuckets: Operation<ServiceCall> = async ({ request, store, region, allow }) => {
  const { query, caller } = request;
  const max = readMax(query.get('max-buckets'));
  const [prefix, after] = [query.get('prefix') ?? '', query.get('continuation-token') ?? ''];
  const found = (await store.buckets()).filter((bucket) => {
    if (!bucket.name.startsWith(prefix) || bucket.name <= after) return false;
    if (bucket.owner === caller?.accessKeyId) return true;
    return succeedsSync(() => allow('s3:ListBucket', bucket));
  });
  const page = found.slice(0, max);
  return {
    body: xmlDocument(
      'ListAllMyBucketsResult',
      ownerXml(caller!.accessKeyId),
      xmlGroup(
        'Buckets',
        ...page.map(({ name, createdAtMs }) =>
          xmlGroup('Bucket', xmlText('Name', name), xmlText('CreationDate', isoSeconds(createdAtMs)), xmlText('BucketRegion', region)),
        ),
      ),
      found.length > page.length ? xmlText('ContinuationToken', page.at(-1)!.name) : '',
      prefix ? xmlText('Prefix', prefix) : '',
    ),
  };
};

function readMax(text: string | undefined): number {
  if (!text) return PAGE_MAX;
  const max = /^\d+$/.test(text) ? Number(text) : 0;
  if (max >= 1 && max <= PAGE_MAX) return max;
  throw new S3Error('InvalidArgument', 'Argument max-buckets must be an integer between 1 and 10000.', {
    ArgumentName: 'max-buckets',
    ArgumentValue: text,
  });
}
