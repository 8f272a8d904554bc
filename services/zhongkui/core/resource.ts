/**
 * Names of protected resources, such as `pangu://local/books/a.txt`. Names are compared as text, so each resource must have exactly one name. A name that
 * another program or a person could read differently is rejected and never corrected, because a correction could guess wrong.
 *
 *   1. Scheme and cluster are in lower case. `<scheme>://<cluster>/` names all resources of a scheme; no other name ends in `/`.
 *   2. No segment is empty, `.` or `..`.
 *   3. There is no `\`, and `%` occurs only in escapes (base/escape-segment.ts). Escapes are only used for characters that rules 3 and 4 forbid: these two,
 *      control characters, direction marks, and text in another normal form. So `%2F`, `%2e` and `%41` are not valid, and names never need to be decoded
 *      before they are compared.
 *   4. The text is well-formed Unicode in normal form C, without control characters, line separators or marks that change the writing direction.
 *   5. The length is limited to RESOURCE_BYTES_MAX in total and SEGMENT_BYTES_MAX per segment, like paths in Pangu. An escape counts as the byte that it
 *      stands for.
 *
 * `?`, `#`, `*` and spaces are ordinary characters: there are no queries, fragments or patterns.
 */
import { escapeSegment, unescapeSegment } from '../../base/escape-segment.ts';
import { ZhongkuiError } from '../contract.ts';

export const RESOURCE_BYTES_MAX = 4096 + 128; // Pangu's longest path, and the scheme and cluster before it
export const SEGMENT_BYTES_MAX = 255;

export interface Resource {
  readonly scheme: string;
  readonly cluster: string;
  /** Empty for all resources of the scheme. */
  readonly segments: readonly string[];
}

const CLUSTER = /^[a-z0-9][a-z0-9-]{0,62}$/;
const SCHEME = /^[a-z][a-z0-9]*$/;
/** ASCII without control characters, `%` and `\`. Such text is always in normal form, with one byte per character. */
const PLAIN = /^[\x20-\x24\x26-\x5b\x5d-\x7e]*$/;
/** Characters that rules 3 and 4 forbid: `\`, controls (C0, DEL, C1), line and paragraph separators, and direction marks (Unicode's UAX 9). */
const FORBIDDEN = /[\\]|\p{Cc}|\p{Zl}|\p{Zp}|[\u061c\u200e\u200f\u202a-\u202e\u2066-\u2069\ufeff]/u;

export function parseResource(text: string): Resource {
  const problem = resourceProblem(text);
  if (problem !== undefined)
    throw new ZhongkuiError('InvalidResource', `${quote(text)} ${problem}`, { details: { resource: truncate(text) } });
  const at = text.indexOf('://');
  const path = text.indexOf('/', at + 3);
  const rest = text.slice(path + 1);
  return { scheme: text.slice(0, at), cluster: text.slice(at + 3, path), segments: rest === '' ? [] : rest.split('/') };
}

/** The problem with a name, as the end of a sentence; undefined if it is canonical. */
export function resourceProblem(text: unknown): string | undefined {
  if (typeof text !== 'string') return 'is not a text';
  if (text.length > 3 * RESOURCE_BYTES_MAX) return tooLong();
  const at = text.indexOf('://');
  if (at < 0 || !SCHEME.test(text.slice(0, at))) return 'does not begin with the name of a service, such as pangu://';
  const path = text.indexOf('/', at + 3);
  if (path < 0) return 'has no / after its cluster';
  if (!CLUSTER.test(text.slice(at + 3, path))) return 'has a cluster that is not made of lower-case letters, digits and dashes';
  const rest = text.slice(path + 1);
  if (rest === '') return undefined;
  const ascii = PLAIN.test(rest);
  if (!ascii) {
    if (/\p{Cs}/u.test(rest)) return 'is not well-formed Unicode';
    const found = FORBIDDEN.exec(rest)?.[0];
    if (found !== undefined) return `contains an ambiguous character: write it as ${escapeSegment(found)}`;
    if (rest.normalize('NFC') !== rest) return 'is not in Unicode normal form C';
  }
  if (bytesOf(text, ascii) > RESOURCE_BYTES_MAX) return tooLong();
  for (let start = 0; start <= rest.length; ) {
    const slash = rest.indexOf('/', start);
    const end = slash < 0 ? rest.length : slash;
    const problem = segmentProblem(rest.slice(start, end), ascii);
    if (problem !== undefined) return problem;
    start = end + 1;
  }
  return undefined;
}

function segmentProblem(segment: string, ascii: boolean): string | undefined {
  if (segment === '') return 'has an empty segment';
  if (segment === '.' || segment === '..') return `has the segment ${segment}`;
  if (segment.includes('%')) {
    const name = unescapeSegment(segment);
    if (name === undefined || name.includes('\0'))
      return `has the segment ${JSON.stringify(truncate(segment))}: escape only where necessary, with capital letters, and write % as %25`;
  }
  if (bytesOf(segment, ascii) > SEGMENT_BYTES_MAX) return `has a segment longer than ${SEGMENT_BYTES_MAX} bytes`;
  return undefined;
}

/** Whether `resource` is `prefix` or below it. Both must be canonical, so a text comparison is sufficient. */
export function covers(prefix: string, resource: string): boolean {
  if (!resource.startsWith(prefix)) return false;
  if (resource.length === prefix.length) return true;
  return resource.charCodeAt(prefix.length) === SLASH || prefix.charCodeAt(prefix.length - 1) === SLASH;
}

const SLASH = 0x2f;

/** The cluster of a canonical name. */
export const clusterOf = (resource: string): string => {
  const start = resource.indexOf('://') + 3;
  return resource.slice(start, resource.indexOf('/', start));
};

const tooLong = (): string => `is longer than ${RESOURCE_BYTES_MAX} bytes`;

/** The length in bytes, where an escape counts as one byte. */
function bytesOf(text: string, ascii: boolean): number {
  if (ascii) return text.length;
  const bytes = utf8Bytes(text);
  return bytes - 2 * (text.split('%').length - 1);
}

/** The length of a well-formed text in UTF-8. */
function utf8Bytes(text: string): number {
  let bytes = 0;
  for (let i = 0; i < text.length; i++) {
    const unit = text.charCodeAt(i);
    if (unit < 0x80) bytes += 1;
    else if (unit < 0x800 || (unit >= 0xd800 && unit <= 0xdfff)) bytes += 2;
    else bytes += 3;
  }
  return bytes;
}

const TRUNCATE_CHARACTERS = 200;
/** Shortens text from untrusted sources for messages. `quote` also escapes characters that a terminal would interpret. */
export const truncate = (text: string): string => (text.length > TRUNCATE_CHARACTERS ? `${text.slice(0, TRUNCATE_CHARACTERS)}…` : text);
const quote = (text: unknown): string => (typeof text === 'string' ? JSON.stringify(truncate(text)) : 'a resource');
