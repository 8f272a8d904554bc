import { CORS_METHODS, type CorsRule, HEADER_NAME } from './cors-rules.ts';
import { S3Error } from './s3-error.ts';
import { matchesWildcards } from './wildcards.ts';

export interface CorsRequest {
  readonly origin: string;
  readonly method: string;
  /** Header names in lowercase. */
  readonly headers: readonly string[];
}

/** Parses a CORS preflight request. Errors: BadRequest. */
export function parseCorsRequest(origin: string, method: string, headers: string | undefined): CorsRequest {
  if (!CORS_METHODS.includes(method)) throw new S3Error('BadRequest', `Invalid Access-Control-Request-Method: ${method}`);
  const names = headers ? headers.split(',') : [];
  const invalid = names.find((name) => !HEADER_NAME.test(name.trim()));
  if (invalid !== undefined) throw new S3Error('BadRequest', `Access-Control-Request-Headers "${invalid}" contains invalid character.`);
  return { origin, method, headers: names.map((name) => name.trim().toLowerCase()) };
}

/** Responses depend on these request headers, so caches must key on them. */
const VARY = 'Origin, Access-Control-Request-Headers, Access-Control-Request-Method';

/** The CORS response headers from the first rule that allows the request. */
export function corsHeaders(rules: readonly CorsRule[], { origin, method, headers }: CorsRequest): Record<string, string> | undefined {
  const rule = rules.find(
    (each) =>
      each.origins.some((pattern) => matchesWildcards(pattern, origin)) &&
      each.methods.includes(method) &&
      headers.every((header) => each.headers.some((pattern) => matchesWildcards(pattern.toLowerCase(), header))),
  );
  if (!rule) return undefined;
  const isForAll = rule.origins.find((pattern) => matchesWildcards(pattern, origin)) === '*';
  const hasEtag = rule.exposed.some((header) => header.toLowerCase() === 'etag');
  return {
    'access-control-allow-origin': isForAll ? '*' : origin,
    'access-control-allow-methods': rule.methods.join(', '),
    'access-control-allow-credentials': String(!isForAll),
    // Browsers need the ETag to complete multipart uploads.
    'access-control-expose-headers': [...rule.exposed, ...(hasEtag ? [] : ['ETag'])].join(', '),
    ...(headers.length > 0 ? { 'access-control-allow-headers': headers.join(', ') } : {}),
    ...(rule.maxAgeS === undefined ? {} : { 'access-control-max-age': String(rule.maxAgeS) }),
    vary: VARY,
  };
}
