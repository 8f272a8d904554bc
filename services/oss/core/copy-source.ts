import { isBucketName } from './bucket-name.ts';
import { S3Error } from './s3-error.ts';

const NAME = 'x-amz-copy-source';

export interface CopySource {
  readonly bucket: string;
  readonly key: string;
  readonly versionId?: string;
}

/** Parses the header `x-amz-copy-source`: URL-encoded `bucket/key?versionId=…`, with an optional leading slash. */
export function parseCopySource(header: string): CopySource {
  const decoded = decode(header.startsWith('/') ? header.slice(1) : header);
  const slash = decoded.indexOf('/');
  const bucket = slash < 0 ? decoded : decoded.slice(0, slash);
  if (!isBucketName(bucket)) throw invalid('Invalid copy source bucket name', header);
  const rest = slash < 0 ? '' : decoded.slice(slash + 1);
  const version = rest.indexOf('?versionId=');
  const key = version < 0 ? rest : rest.slice(0, version);
  if (key === '') throw invalid('Invalid copy source object key', header);
  return version < 0 ? { bucket, key } : { bucket, key, versionId: rest.slice(version + '?versionId='.length) };
}

function decode(text: string): string {
  try {
    return decodeURIComponent(text.replaceAll('+', ' '));
  } catch {
    throw invalid('Invalid copy source encoding', text);
  }
}

const invalid = (message: string, value: string): S3Error =>
  new S3Error('InvalidArgument', message, { ArgumentName: NAME, ArgumentValue: value });
