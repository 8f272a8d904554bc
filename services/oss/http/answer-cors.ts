import { corsHeaders, parseCorsRequest } from '../core/cors-request.ts';
import type { CorsRule } from '../core/cors-rules.ts';
import { S3Error } from '../core/s3-error.ts';
import type { Bucket } from '../store-contract.ts';
import type { Incoming } from './request.ts';

/** CORS response headers for a cross-origin request that the bucket allows; otherwise undefined. */
export function corsResponseHeaders({ method, headers }: Incoming, bucket: Bucket): Record<string, string> | undefined {
  const rules = bucket.settings.cors as readonly CorsRule[] | undefined;
  if (headers.origin === undefined || !rules) return undefined;
  const wanted = headers['access-control-request-method'] || method;
  return corsHeaders(rules, parseCorsRequest(headers.origin, wanted, utf8(headers['access-control-request-headers'])));
}

/** Answers a CORS preflight request. It is unsigned, so a missing bucket gets the same error as a bucket without rules. */
export function answerPreflight({ headers, key }: Incoming, bucket: Bucket | undefined): Readonly<Record<string, string>> {
  const { origin } = headers;
  const method = headers['access-control-request-method'] ?? '';
  if (!origin) throw new S3Error('BadRequest', 'Insufficient information. Origin request header needed.');
  const request = parseCorsRequest(origin, method, utf8(headers['access-control-request-headers']));
  const details = { Method: method, ResourceType: key === undefined ? 'BUCKET' : 'OBJECT' };
  const rules = bucket?.settings.cors as readonly CorsRule[] | undefined;
  if (!rules) throw new S3Error('AccessForbidden', 'CORSResponse: CORS is not enabled for this bucket.', details);
  const allowed = corsHeaders(rules, request);
  if (allowed) return allowed;
  throw new S3Error(
    'AccessForbidden',
    'CORSResponse: This CORS request is not allowed. This is usually because the evalution of Origin, request method / ' +
      "Access-Control-Request-Method or Access-Control-Request-Headers are not whitelisted by the resource's CORS spec.",
    details,
  );
}

/** Decodes a header as UTF-8, because Node reads headers as Latin-1. */
const utf8 = (text: string | undefined): string | undefined => text && Buffer.from(text, 'latin1').toString('utf8');
