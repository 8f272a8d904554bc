import { tryOr } from '../../base/errors.ts';
/**
 * Builds the canonical request of AWS Signature Version 4, the text that client and server both sign. Clients may encode a URL in several ways, so it
 * is decoded and re-encoded canonically. See "Create a signed AWS API request" in the IAM documentation.
 */
export interface SignedParts {
  readonly method: string;
  readonly rawPath: string;
  readonly rawQuery: string;
  /** In the order in which the client lists them. */
  readonly signedHeaders: readonly string[];
  readonly header: (name: string) => string | undefined;
  readonly payloadHash: string;
}

export function canonicalRequest({ method, rawPath, rawQuery, signedHeaders, header, payloadHash }: SignedParts): string {
  let headers = '';
  for (const name of signedHeaders) headers += `${name}:${canonicalValue(header(name) ?? '')}\n`;
  return `${method}\n${canonicalPath(rawPath)}\n${canonicalQuery(rawQuery)}\n${headers}\n${signedHeaders.join(';')}\n${payloadHash}`;
}

const canonicalValue = (value: string): string => (value.includes('  ') ? value.replaceAll(/ +/g, ' ') : value).trim();

const PLAIN_PATH = /^[\w.~/-]*$/;

export const canonicalPath = (path: string): string => (PLAIN_PATH.test(path) ? path : path.split('/').map(recode).join('/')) || '/';

/** Omits the signature parameter, which can't sign itself. */
export function canonicalQuery(query: string): string {
  if (query === '') return '';
  return query
    .split('&')
    .filter((each) => each !== '' && !each.startsWith('X-Amz-Signature='))
    .map((each): [name: string, value: string] => {
      const equals = each.indexOf('=');
      const plain = each.replaceAll('+', ' ');
      return equals < 0 ? [recode(plain), ''] : [recode(plain.slice(0, equals)), recode(plain.slice(equals + 1))];
    })
    .sort(([name, value], [otherName, otherValue]) => compare(name, otherName) || compare(value, otherValue))
    .map(([name, value]) => `${name}=${value}`)
    .join('&');
}

const compare = (a: string, b: string): number => (a < b ? -1 : a > b ? 1 : 0);

function recode(text: string): string {
  return encodeURIComponent(decode(text)).replaceAll(/[!'()*]/g, (character) => `%${character.charCodeAt(0).toString(16).toUpperCase()}`);
}

/** Node decodes the bytes of a URL as Latin-1, but clients mean UTF-8. */
function decode(text: string): string {
  return tryOr(() => decodeURIComponent(text.replaceAll(/[\u0080-\u00ff]/g, (byte) => `%${byte.charCodeAt(0).toString(16)}`)), text);
}
