import { createHash, randomBytes } from 'node:crypto';

/** The ETag of an object that was a Pangu file with this version. It has the multipart format, which clients don't take for an MD5. */
export function publishedEtag(version: string | undefined): string {
  const hash = createHash('sha256').update(version ?? randomBytes(16));
  return `${hash.digest('hex').slice(0, 32)}-1`;
}
