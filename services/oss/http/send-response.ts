import { once } from 'node:events';
import type { ServerResponse } from 'node:http';
import { Readable } from 'node:stream';
import { recycleBytes } from '../../pangu/client.ts';
import { xmlGroup, xmlText } from '../core/xml.ts';
import type { S3Error } from '../error.ts';
import type { S3Response } from '../ops/operation.ts';

/** Writes an S3 response. Rejects if the connection or the body stream breaks midway; the client then sees a truncated body. */
export async function sendResponse(response: ServerResponse, id: string, { status = 200, headers = {}, body }: S3Response): Promise<void> {
  const headerList = ['x-amz-request-id', id];
  for (const name in headers) if (headers[name] !== undefined) headerList.push(name, headers[name]);
  if (body instanceof Readable) {
    response.writeHead(status, headerList);
    return sendBytes(body, response);
  }
  if (typeof body === 'string' && body !== '' && headers['content-type'] === undefined) headerList.push('content-type', 'application/xml');
  // Don't send a length of 0 for these: a cache would take it as the object's size.
  const isLengthUnknown = status === 204 || status === 304 || (response.req.method === 'HEAD' && body === undefined);
  if (headers['content-length'] === undefined && !isLengthUnknown) {
    headerList.push('content-length', `${typeof body === 'string' ? Buffer.byteLength(body) : (body?.length ?? 0)}`);
  }
  response.writeHead(status, headerList);
  response.end(body);
}

export function errorResponse(error: S3Error, { id, method, path }: { id: string; method: string; path: string }): S3Response {
  const { status, details } = error;
  // Tell a client that signed for the wrong region which one to retry with. It is a header, because not every response has a body.
  const headers = details.Region === undefined ? error.headers : { ...error.headers, 'x-amz-bucket-region': details.Region };
  if (method === 'HEAD' || status === 304) return { status, headers };
  return { status, headers, body: errorXml(error, id, path) };
}

export const errorXml = ({ code, message, details }: S3Error, id: string, path: string): string =>
  `<?xml version="1.0" encoding="UTF-8"?>\n${xmlGroup(
    'Error',
    xmlText('Code', code),
    xmlText('Message', message),
    ...Object.entries(details).map(([name, value]) => xmlText(name, value)),
    xmlText('Resource', path),
    xmlText('RequestId', id),
  )}`;

/** Streams a body with backpressure, and recycles each buffer once it is sent. Rejects if the connection or the source breaks. */
async function sendBytes(source: Readable, response: ServerResponse): Promise<void> {
  const closed = new AbortController();
  response.once('close', () => closed.abort(new Error('the client has left')));
  const { signal } = closed;
  for await (const bytes of source) {
    signal.throwIfAborted();
    const isTaken = response.write(bytes, (error) => {
      if (!error) recycleBytes(bytes);
    });
    if (!isTaken) await once(response, 'drain', { signal });
  }
  await new Promise<void>((resolve, reject) => {
    signal.addEventListener('abort', () => reject(signal.reason));
    response.end(resolve);
  });
}
