import { S3Error } from './s3-error.ts';
import { childOf, childrenOf, textOf, type XmlElement, xmlGroup, xmlText } from './xml.ts';

export type Tags = Readonly<Record<string, string>>;

const OBJECT_TAGS_MAX = 10;
const BUCKET_TAGS_MAX = 50;
const KEY_LENGTH_MAX = 128;
const VALUE_LENGTH_MAX = 256;
const ALLOWED = /^[\p{L}\p{Z}\p{N}_.:/=+\-@]*$/u;

export const parseObjectTags = (tagging: XmlElement): Tags => parseTags(tagging, OBJECT_TAGS_MAX, 'Object tags cannot be greater than 10');

export const parseBucketTags = (tagging: XmlElement): Tags =>
  parseTags(tagging, BUCKET_TAGS_MAX, 'Bucket tag count cannot be greater than 50');

/** @param tagging has a `TagSet`, or is one itself */
function parseTags(tagging: XmlElement, max: number, tooMany: string): Tags {
  const set = childOf(tagging, 'TagSet') ?? childOf(tagging, 'Tags');
  if (!set) throw new S3Error('MalformedXML');
  const found = childrenOf(set, 'Tag');
  if (found.length > max) throw new S3Error('BadRequest', tooMany);
  const tags = new Map<string, string>();
  for (const tag of found) {
    const key = textOf(tag, 'Key') ?? '';
    const value = textOf(tag, 'Value') ?? '';
    checkTag(key, value);
    if (tags.has(key)) throw new S3Error('InvalidTag', 'Cannot provide multiple Tags with the same key');
    tags.set(key, value);
  }
  return Object.fromEntries(tags);
}

/** Parses the header `x-amz-tagging`, which has the format of a URL query. */
export function parseTagHeader(header: string): Tags {
  const tags = new Map<string, string>();
  for (const each of header.split('&')) {
    if (each === '') continue;
    const equals = each.indexOf('=');
    const key = decoded(equals < 0 ? each : each.slice(0, equals), header);
    const value = equals < 0 ? '' : decoded(each.slice(equals + 1), header);
    if (key === '' || tags.has(key)) throw invalidHeader(header);
    checkTag(key, value);
    tags.set(key, value);
  }
  if (tags.size > OBJECT_TAGS_MAX) throw new S3Error('BadRequest', 'Object tags cannot be greater than 10');
  return Object.fromEntries(tags);
}

function decoded(text: string, header: string): string {
  try {
    return decodeURIComponent(text.replaceAll('+', ' '));
  } catch {
    throw invalidHeader(header);
  }
}

const invalidHeader = (header: string): S3Error =>
  new S3Error(
    'InvalidArgument',
    "The header 'x-amz-tagging' shall be encoded as UTF-8 then URLEncoded URL query parameters without tag name duplicates.",
    { ArgumentName: 'x-amz-tagging', ArgumentValue: header },
  );

function checkTag(key: string, value: string): void {
  if (key.length === 0 || key.length > KEY_LENGTH_MAX || !ALLOWED.test(key)) {
    throw new S3Error('InvalidTag', 'The TagKey you have provided is invalid', { TagKey: key });
  }
  if (value.length > VALUE_LENGTH_MAX || !ALLOWED.test(value)) {
    throw new S3Error('InvalidTag', 'The TagValue you have provided is invalid', { TagKey: key, TagValue: value });
  }
}

export const tagSetXml = (tags: Tags): string =>
  xmlGroup('TagSet', ...Object.entries(tags).map(([key, value]) => xmlGroup('Tag', xmlText('Key', key), xmlText('Value', value))));
