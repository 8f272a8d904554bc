import { parseWebsite, type Website, websiteXml } from '../core/website.ts';
import { xmlDocument } from '../core/xml.ts';
import { S3Error } from '../error.ts';
import type { BucketCall, Operation } from './operation.ts';
import { readDocument } from './read-document.ts';

const DOCUMENT_BYTES_MAX = 128 * 1024;

/** S3's PutBucketWebsite. The configuration for static website hosting is stored in the bucket's settings. */
export const putBucketWebsite: Operation<BucketCall> = async ({ request, store, bucket }) => {
  const website = parseWebsite(await readDocument(request.body, DOCUMENT_BYTES_MAX));
  await store.changeBucket(bucket.name, { settings: { website } });
  return {};
};

export const getBucketWebsite: Operation<BucketCall> = async ({ bucket }) => {
  const website = bucket.settings.website as Website | undefined;
  if (!website) throw new S3Error('NoSuchWebsiteConfiguration', undefined, { BucketName: bucket.name });
  return { body: xmlDocument('WebsiteConfiguration', websiteXml(website)) };
};

export const deleteBucketWebsite: Operation<BucketCall> = async ({ store, bucket }) => {
  await store.changeBucket(bucket.name, { settings: { website: null } });
  return { status: 204 };
};
