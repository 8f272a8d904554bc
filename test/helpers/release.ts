import { execFile, spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { LAST_RELEASE } from '../../infra/last-release/release.ts';
import { ROOT } from '../runner/paths.ts';

export { LAST_RELEASE };

/** False in a shallow clone. */
export const hasLastRelease = (): boolean => spawnSync('git', ['cat-file', '-e', LAST_RELEASE.commit], { cwd: ROOT }).status === 0;

/** Installs a commit of this repository in a new directory. @returns its command */
export async function installCommit(directory: string, commit = LAST_RELEASE.commit): Promise<string> {
  const script = `umask 022; mkdir "$1"; git archive ${commit} | tar -xC "$1"; cd "$1"; npm ci --omit=dev --ignore-scripts`;
  await promisify(execFile)('sh', ['-ec', script, 'sh', directory], { cwd: ROOT });
  return join(directory, 'infra/bin/feitian.mjs');
}
