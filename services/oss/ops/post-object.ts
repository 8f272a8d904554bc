import { xmlDocument, xmlText } from '../core/xml.ts';
import type { S3Request } from '../http/request.ts';
import { schemeOf } from '../http/scheme.ts';
import type { ObjectCall, Operation, S3Response } from './operation.ts';
import { putObject } from './put-object.ts';

/** Stores an object from a browser form upload. The form chooses the status or redirect, because the user sees the response. */
export const postObject: Operation<ObjectCall> = async (call) => {
  const { request, bucket, key } = call;
  const answer = await putObject(call);
  const etag = answer.headers!.etag!;
  const redirect = redirectTo(request.headers.success_action_redirect as string | undefined, { bucket: bucket.name, key, etag });
  if (redirect !== undefined) return { status: 303, headers: { ...answer.headers, location: redirect } };
  const location = locationOf(request, key);
  const headers: S3Response['headers'] = { ...answer.headers, location };
  switch (request.headers.success_action_status) {
    case '200':
      return { status: 200, headers };
    case '201': {
      const texts = [xmlText('Location', location), xmlText('Bucket', bucket.name), xmlText('Key', key), xmlText('ETag', etag)];
      return { status: 201, headers, body: xmlDocument('PostResponse', ...texts) };
    }
    default:
      return { status: 204, headers };
  }
};

function redirectTo(address: string | undefined, parameters: Readonly<Record<string, string>>): string | undefined {
  if (!address || !URL.canParse(address)) return undefined;
  const url = new URL(address);
  for (const [name, value] of Object.entries(parameters)) url.searchParams.set(name, value);
  return url.href;
}

/** The object's URL. The request's path already ends with the bucket, unless its host names the bucket. */
function locationOf(request: S3Request, key: string): string {
  return `${schemeOf(request)}://${request.headers.host}${request.rawPath.replace(/\/$/, '')}/${encodeURI(key)}`;
}
