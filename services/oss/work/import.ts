import type { Readable } from 'node:stream';
import {
  GetObjectCommand,
  GetObjectTaggingCommand,
  ListObjectsV2Command,
  type ListObjectsV2CommandOutput,
  S3Client,
} from '@aws-sdk/client-s3';
import { inParallel } from '../../base/in-parallel.ts';
import { isPathStyle } from '../../base/s3-settings.ts';
import { quantity } from '../../base/units.ts';
import type { ObjectDetails } from '../store-contract.ts';
import { type OssWork, OssWorkError } from '../work-contract.ts';
import type { WorkContext, WorkStepRunner } from './context.ts';
import { ObjectFailure, objectFailureReason } from './import-failures.ts';

const AT_ONCE = 8;
/** Without a timeout, an unresponsive address would delay the error message for minutes. The client tries three times. */
const CONNECT_MS = 3_000;
/** Maximum number of listed failures, because the list is in the workflow's history and a key can have 1 KiB. The process log has them all. */
const LISTED_MAX = 100;

interface Cursor {
  /** All keys up to this one are done. Undefined at the start. */
  readonly after?: string | undefined;
  /** Number of objects that could not be copied; `listed` has the first ones with their reasons. */
  readonly failed?: number;
  readonly listed?: readonly string[];
  /** Copying has ended; only the failures remain to be reported. */
  readonly isOver?: boolean;
}

/**
 * One step of `ossImport`, limited by `pace`: copies objects from another S3 service, except those present with the same size and ETag. A failed
 * object doesn't stop the others, but the work ends as failed and lists it, so that the copy is not mistaken for complete.
 */
export const importObjects: WorkStepRunner = async (context, work, pace, cursor) => {
  const from = work.from!;
  const before = (cursor === undefined ? {} : JSON.parse(cursor)) as Cursor;
  let { after, failed = 0 } = before;
  const listed = [...(before.listed ?? [])];
  if (before.isOver) throw new OssWorkError('WorkFailed', describeFailed(failed, listed));
  const client = await clientFor(context, from);
  try {
    while (pace.hasTime) {
      const page: ListObjectsV2CommandOutput = await client.send(
        new ListObjectsV2Command({
          Bucket: from.bucket,
          Prefix: from.prefix,
          MaxKeys: 200,
          ...(after === undefined ? {} : { StartAfter: after }),
        }),
      );
      const objects = (page.Contents ?? []).map(({ Key, Size, ETag }) => ({ key: Key!, size: Size!, etag: ETag!.replaceAll('"', '') }));
      let started = 0;
      await inParallel(
        objects,
        pace.atOnce(AT_ONCE),
        async (object) => {
          started++;
          const existing = await context.store.find(work.bucket!, object.key);
          if (existing && !existing.isDeleteMarker && existing.content.size === object.size && existing.etag === object.etag) return;
          try {
            await copy(context, client, { work, ...object });
          } catch (error) {
            const reason = objectFailureReason(error);
            if (reason === undefined) throw error;
            context.log.warn({ bucket: from.bucket, key: object.key, reason }, 'oss.import_failed');
            failed++;
            if (listed.length < LISTED_MAX) listed.push(`${object.key}: ${reason}`);
            return;
          }
          await pace.record(1, object.size);
        },
        () => started === 0 || pace.hasTime,
      );
      after = objects[started - 1]?.key ?? after;
      if (page.IsTruncated || started < objects.length) continue;
      // Failures are reported by an extra step, so that this step's objects are still counted.
      return failed === 0 ? { done: true } : { done: false, cursor: JSON.stringify({ failed, listed, isOver: true } satisfies Cursor) };
    }
    return { done: false, cursor: JSON.stringify({ after, failed, listed } satisfies Cursor) };
  } finally {
    client.destroy();
  }
};

function describeFailed(failed: number, listed: readonly string[]): string {
  const more = failed > listed.length ? `\n… and ${failed - listed.length} more, which are in the log of the role oss` : '';
  return `${quantity(failed, 'object was', 'objects were')} not copied, all others were. Start the import again to try only these:\n${[...listed].sort().join('\n')}${more}`;
}

async function clientFor(
  { openCredentials }: WorkContext,
  { endpoint, region, credentials }: NonNullable<OssWork['from']>,
): Promise<S3Client> {
  const shared = { endpoint, region, forcePathStyle: isPathStyle(endpoint), requestHandler: { connectionTimeout: CONNECT_MS } };
  if (credentials !== undefined) return new S3Client({ ...shared, credentials: await openCredentials(credentials) });
  return new S3Client({ ...shared, credentials: { accessKeyId: '', secretAccessKey: '' }, signer: { sign: async (request) => request } });
}

async function copy(
  { store }: WorkContext,
  client: S3Client,
  { work, key, size, etag }: { work: OssWork; key: string; size: number; etag: string },
): Promise<void> {
  const response = await client.send(new GetObjectCommand({ Bucket: work.from!.bucket, Key: key, IfMatch: `"${etag}"` }));
  const body = response.Body as Readable;
  const content = await store.writeBytes(body).catch((error) => {
    // `$metadata` marks the error as the source's, like the S3 client's own errors, and not this cluster's.
    throw body.errored ? Object.assign(body.errored, { $metadata: {} }) : error;
  });
  // Some services decompress objects when they send them.
  if (content.size !== size) throw new ObjectFailure(`the service sent ${content.size} instead of ${size} bytes`);
  const tags = response.TagCount ? await tagsOf(client, work.from!.bucket, key) : undefined;
  const headers = {
    'content-type': response.ContentType,
    'content-encoding': response.ContentEncoding,
    'content-language': response.ContentLanguage,
    'content-disposition': response.ContentDisposition,
    'cache-control': response.CacheControl,
  };
  const details: ObjectDetails = {
    headers: Object.fromEntries(Object.entries(headers).filter((entry): entry is [string, string] => entry[1] !== undefined)),
    ...(Object.keys(response.Metadata ?? {}).length > 0 ? { metadata: response.Metadata! } : {}),
    ...(tags ? { tags } : {}),
  };
  await store.putObject({ bucket: work.bucket!, key, content, etag, details });
}

async function tagsOf(client: S3Client, bucket: string, key: string): Promise<Record<string, string>> {
  const { TagSet = [] } = await client.send(new GetObjectTaggingCommand({ Bucket: bucket, Key: key }));
  return Object.fromEntries(TagSet.map(({ Key, Value }) => [Key!, Value!]));
}
