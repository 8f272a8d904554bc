import type { Website } from './website.ts';
import { urlEncoded } from './xml.ts';

/** A request to a bucket's static website endpoint. */
export interface WebsiteRequest {
  readonly protocol: string;
  readonly host: string;
  readonly key: string;
  /** As sent, without the question mark. */
  readonly rawQuery: string;
}

export interface Redirect {
  readonly status: number;
  readonly location: string;
}

/** The redirect of the first matching rule. Rules with a status condition match only after an error with that `errorStatus`. */
export function redirectOf({ redirectAll, rules = [] }: Website, request: WebsiteRequest, errorStatus?: number): Redirect | undefined {
  if (redirectAll) return { status: 301, location: websiteUrlOf({ ...request, ...redirectAll }) };
  const rule = rules.find(({ whenStatus, whenPrefix = '' }) => whenStatus === errorStatus && request.key.startsWith(whenPrefix));
  if (!rule) return undefined;
  const { status = 301, host = request.host, protocol = request.protocol, whenPrefix = '', replacePrefix, replaceKey } = rule;
  const changed = replacePrefix === undefined ? request.key : replacePrefix + request.key.slice(whenPrefix.length);
  return { status, location: websiteUrlOf({ ...request, host, protocol, key: replaceKey ?? changed }) };
}

export const websiteUrlOf = ({ protocol, host, key, rawQuery }: WebsiteRequest): string =>
  `${protocol}://${encodeURI(host)}/${urlEncoded(key)}${rawQuery && `?${rawQuery}`}`;
