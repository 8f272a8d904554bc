import { join } from 'node:path';

/** The certificate authority's directories: its keys, and its records of join tokens and hosts. The server and the command line share them. */
export function authorityFiles(directory: string): { authority: string; joins: string } {
  return { authority: join(directory, 'authority'), joins: join(directory, 'joins') };
}
