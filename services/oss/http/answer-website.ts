import { STATUS_CODES } from 'node:http';
import { Readable } from 'node:stream';
import type { Website } from '../core/website.ts';
import { type Redirect, redirectOf, type WebsiteRequest, websiteUrlOf } from '../core/website-redirects.ts';
import { escapeXml } from '../core/xml.ts';
import { S3Error } from '../error.ts';
import { getObject, headObject } from '../ops/get-object.ts';
import { REDIRECT_HEADER } from '../ops/object-details.ts';
import type { BucketCall, S3Response } from '../ops/operation.ts';
import type { S3Request } from './request.ts';
import { schemeOf } from './scheme.ts';

/** Serves a request from a bucket's static website. The caller has removed the query, so that it selects no S3 operation. */
export async function answerWebsite(call: BucketCall, website: Website): Promise<S3Response> {
  const { request } = call;
  try {
    if (request.method !== 'GET' && request.method !== 'HEAD') throw new S3Error('MethodNotAllowed', undefined, {}, { allow: 'GET, HEAD' });
    return await answerPage(call, website);
  } catch (error) {
    if (isFailure(error)) return errorPage(error, request);
    throw error;
  }
}

async function answerPage(call: BucketCall, website: Website): Promise<S3Response> {
  const { index = '' } = website;
  const target = addressFrom(call.request);
  const redirectBefore = redirectOf(website, target);
  if (redirectBefore) return redirect(redirectBefore);
  const { key } = target;
  const page = key === '' || key.endsWith('/') ? key + index : key;
  try {
    return await sendPage(call, page);
  } catch (error) {
    if (!isFailure(error)) throw error;
    if (error.code === 'NoSuchKey' && page === key && (await pageExists(call, `${key}/${index}`)))
      return redirect({ status: 302, location: websiteUrlOf({ ...target, key: `${key}/` }) });
    const redirectOnError = redirectOf(website, target, error.status);
    if (redirectOnError) return redirect(redirectOnError);
    if (website.error === undefined) throw error;
    // Drop the request headers, so that the whole error page is sent even for a range request.
    const whole = { ...call, request: { ...call.request, headers: {} } };
    const answer = await sendPage(whole, website.error).catch(() => {
      throw error;
    });
    return { ...answer, status: error.status };
  }
}

async function sendPage(call: BucketCall, key: string): Promise<S3Response> {
  call.allow('s3:GetObject', call.bucket, key);
  const answer = await (call.request.method === 'HEAD' ? headObject : getObject)({ ...call, key });
  const location = answer.headers?.[REDIRECT_HEADER];
  if (location === undefined) return answer;
  if (answer.body instanceof Readable) answer.body.destroy();
  return redirect({ status: 301, location });
}

const pageExists = (call: BucketCall, key: string): Promise<boolean> =>
  sendPage({ ...call, request: { ...call.request, method: 'HEAD', headers: {} } }, key).then(
    () => true,
    (error) => {
      if (isFailure(error)) return false;
      throw error;
    },
  );

/** 304 Not Modified is thrown as an S3Error too, but is no failure. */
const isFailure = (error: unknown): error is S3Error => error instanceof S3Error && error.status >= 400;

function addressFrom(request: S3Request): WebsiteRequest {
  const { headers, key = '', rawQuery } = request;
  return { protocol: schemeOf(request), host: headers.host ?? '', key, rawQuery };
}

const redirect = ({ status, location }: Redirect): S3Response => ({ status, headers: { location } });

export function errorPage({ code, message, status, details, headers }: S3Error, { id, method }: S3Request): S3Response {
  const title = `${status} ${STATUS_CODES[status]}`;
  const errorFields = Object.entries({ Code: code, Message: message, ...details, RequestId: id });
  const lines = errorFields.map(([name, value]) => `<li>${name}: ${escapeXml(value)}</li>`);
  return {
    status,
    headers: { allow: headers.allow, 'content-type': 'text/html; charset=utf-8' },
    body:
      method === 'HEAD'
        ? ''
        : `<!doctype html>\n<html><head><title>${title}</title></head><body><h1>${title}</h1><ul>${lines.join('')}</ul></body></html>\n`,
  };
}
