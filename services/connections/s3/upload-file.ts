import { open } from 'node:fs/promises';
import { z } from 'zod';
import { assertInvariant } from '../../base/assert.ts';
import { escapeHtml } from '../../base/escape-html.ts';
import type { Bucket } from './bucket.ts';
import { parseXml } from './parse-xml.ts';

/** One part is in memory at a time. S3 demands at least 5 MiB. */
const PART_BYTES = 16 << 20;
const PARTS_MAX = 10_000;

const startedSchema = z.object({ InitiateMultipartUploadResult: z.object({ UploadId: z.string() }) });

export interface Upload {
  key: string;
  headers: Record<string, string>;
  /** Runs just before the request that makes the object visible, and may throw to prevent it. */
  beforeCommit(): Promise<void>;
}

export async function uploadFile(bucket: Bucket, path: string, { key, headers, beforeCommit }: Upload): Promise<void> {
  await using file = await open(path);
  const { size } = await file.stat();
  if (size <= PART_BYTES) {
    const body = await file.readFile();
    await beforeCommit();
    await bucket.send({ method: 'PUT', key, headers, body });
    return;
  }
  const started = await bucket.send({ method: 'POST', key, query: { uploads: '' }, headers, body: Buffer.alloc(0) });
  const uploadId = parseXml(bucket.address, started.body, startedSchema).InitiateMultipartUploadResult.UploadId;
  try {
    const buffer = Buffer.allocUnsafe(Math.max(PART_BYTES, Math.ceil(size / PARTS_MAX)));
    const parts: string[] = [];
    for (let position = 0; position < size; position += buffer.length) {
      const body = buffer.subarray(0, size - position);
      const { bytesRead } = await file.read(body, 0, body.length, position);
      assertInvariant(bytesRead === body.length, 'a file keeps its size during its upload');
      const partNumber = `${parts.length + 1}`;
      const { etag = '' } = (await bucket.send({ method: 'PUT', key, query: { partNumber, uploadId }, body })).headers;
      parts.push(`<Part><PartNumber>${partNumber}</PartNumber><ETag>${escapeHtml(etag)}</ETag></Part>`);
    }
    await beforeCommit();
    const body = Buffer.from(`<CompleteMultipartUpload>${parts.join('')}</CompleteMultipartUpload>`);
    await bucket.send({ method: 'POST', key, query: { uploadId }, body });
  } catch (error) {
    await bucket.send({ method: 'DELETE', key, query: { uploadId } }).catch(() => {});
    throw error;
  }
}
