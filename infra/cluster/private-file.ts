import { randomBytes } from 'node:crypto';
import { renameSync, rmSync, writeFileSync } from 'node:fs';

/**
 * Atomically replaces a file that only its owner can read. Synchronous, so that two writes cannot be reordered, and a new process is recorded before
 * anything else happens.
 */
export function writePrivateFile(path: string, content: string): void {
  const aside = `${path}.${randomBytes(4).toString('hex')}`;
  try {
    writeFileSync(aside, content, { mode: 0o600, flag: 'wx' });
    renameSync(aside, path);
  } finally {
    rmSync(aside, { force: true });
  }
}
