import type { ObjectVersion } from '../store-contract.ts';
import { S3Error } from './s3-error.ts';

/** Conditional headers. Reads follow the order of RFC 9110, section 13.2.2; writes support only `If-Match` and `If-None-Match: *`. */

type Headers = Readonly<Record<string, string | string[] | undefined>>;

const failed = (condition: string): S3Error => new S3Error('PreconditionFailed', undefined, { Condition: condition });

const unchanged = ({ etag, modifiedAtMs }: ObjectVersion): S3Error =>
  new S3Error('NotModified', undefined, {}, { etag: `"${etag}"`, 'last-modified': new Date(modifiedAtMs).toUTCString() });

const seconds = (ms: number): number => Math.floor(ms / 1000);

/** Throws if a read's precondition fails. @param prefix `x-amz-copy-source-` for the source of a copy */
export function checkReadConditions(headers: Headers, version: ObjectVersion, nowMs: number, prefix = ''): void {
  const ifMatch = headers[`${prefix}if-match`];
  const ifNoneMatch = headers[`${prefix}if-none-match`];
  const ifModifiedSince = headers[`${prefix}if-modified-since`];
  const ifUnmodifiedSince = headers[`${prefix}if-unmodified-since`];
  const modified = seconds(version.modifiedAtMs);

  if (ifMatch) {
    if (!matches(String(ifMatch), version.etag)) throw failed('If-Match');
  } else if (ifUnmodifiedSince) {
    const since = Date.parse(String(ifUnmodifiedSince));
    if (modified > seconds(since)) throw failed('If-Unmodified-Since');
  }
  if (ifNoneMatch) {
    if (matches(String(ifNoneMatch), version.etag)) throw unchanged(version);
  } else if (ifModifiedSince) {
    // A date in the future is ignored.
    const since = Date.parse(String(ifModifiedSince));
    if (since <= nowMs && modified <= seconds(since)) throw unchanged(version);
  }
}

/** Evaluates `If-Range`: the range applies only if the object is unchanged; otherwise the client gets the whole object. */
export function isRangeWanted(headers: Headers, { etag, modifiedAtMs }: ObjectVersion): boolean {
  const ifRange = headers['if-range'] as string | undefined;
  if (!ifRange) return true;
  if (unquoted(ifRange) === etag) return !ifRange.startsWith('W/');
  return seconds(Date.parse(ifRange)) === seconds(modifiedAtMs);
}

/** The precondition of a write, as a check of the current version. @returns undefined if the request has none */
export function writeCondition(headers: Headers): ((current: ObjectVersion | undefined) => void) | undefined {
  const ifMatch = headers['if-match'];
  const ifNoneMatch = headers['if-none-match'];
  if (!ifMatch && !ifNoneMatch) return undefined;
  if (ifNoneMatch && ifNoneMatch !== '*') {
    throw unsupported('If-None-Match', "We don\\'t accept the provided value of If-None-Match header for this API");
  }
  if (ifMatch && ifNoneMatch) throw unsupported('If-Match,If-None-Match', 'Multiple conditional request headers present in the request');
  return (current) => {
    const exists = current !== undefined && !current.isDeleteMarker;
    if (ifNoneMatch) {
      if (exists) throw failed('If-None-Match');
    } else {
      if (!exists) throw new S3Error('NoSuchKey');
      if (!matches(String(ifMatch), current.etag)) throw failed('If-Match');
    }
  };
}

const unsupported = (header: string, additionalMessage: string): S3Error =>
  new S3Error('NotImplemented', undefined, { Header: header, additionalMessage });

/** Preconditions of a conditional delete. */
export interface ExpectedObject {
  readonly etag?: string | undefined;
  readonly size?: string | undefined;
  readonly modifiedAt?: string | undefined;
}

/** Throws if a delete's precondition fails. Passes if the object does not exist. */
export function checkDeleteConditions(expected: ExpectedObject, current: ObjectVersion | undefined): void {
  if (!current || current.isDeleteMarker) return;
  if (expected.etag && !matches(expected.etag, current.etag)) throw failed('If-Match');
  if (expected.modifiedAt && seconds(Date.parse(expected.modifiedAt)) !== seconds(current.modifiedAtMs))
    throw failed('If-Match-Last-Mod-Time');
  if (expected.size && Number(expected.size) !== current.content.size) throw failed('If-Match-Size');
}

/** Whether the header lists this ETag. Some clients omit the quotes around ETags. */
function matches(header: string, etag: string): boolean {
  if (header === '*') return true;
  return header.split(',').some((each) => unquoted(each.trim()) === etag);
}

export function unquoted(etag: string): string {
  const strong = etag.startsWith('W/') ? etag.slice(2) : etag;
  return strong.length > 1 && strong.startsWith('"') && strong.endsWith('"') ? strong.slice(1, -1) : strong;
}
