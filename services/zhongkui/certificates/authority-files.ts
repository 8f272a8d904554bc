import { join } from 'node:path';

/** Paths of the certificate authority's files, which the server and the command line on the same host share. */
export function authorityFiles(directory: string): { authority: string; joins: string } {
  return { authority: join(directory, 'authority'), joins: join(directory, 'joins') };
}
