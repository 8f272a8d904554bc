import { urlEncoded, xmlGroup, xmlText } from '../core/xml.ts';
import { S3Error } from '../error.ts';
import type { Checksum } from '../store-contract.ts';

/** XML response fragments that several operations share. */

/** Truncated to seconds like `Last-Modified`, so that clients can compare the two. */
export const isoSeconds = (ms: number): string => new Date(Math.floor(ms / 1000) * 1000).toISOString();

export const checksumXml = (checksum: Checksum | undefined): string =>
  checksum ? xmlText(`Checksum${checksum.algorithm}`, checksum.value) + xmlText('ChecksumType', checksum.type) : '';

/** Owners are access keys, so the id is also the display name. */
export const ownerXml = (id: string, name = 'Owner'): string => xmlGroup(name, xmlText('ID', id), xmlText('DisplayName', id));

/** The encoder for keys in a listing. `encoding-type=url` is for keys that XML can't hold. */
export function keyEncoder(encodingType: string | undefined): (key: string) => string {
  if (!encodingType) return (key) => key;
  if (encodingType === 'url') return urlEncoded;
  throw new S3Error('InvalidArgument', 'Invalid Encoding Method specified in Request', {
    ArgumentName: 'encoding-type',
    ArgumentValue: encodingType,
  });
}

export const prefixesXml = (prefixes: readonly string[], encode: (key: string) => string): string =>
  prefixes.map((prefix) => xmlGroup('CommonPrefixes', xmlText('Prefix', encode(prefix)))).join('');
