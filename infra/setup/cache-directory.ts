import { access, constants, mkdir, stat } from 'node:fs/promises';
import { homedir, tmpdir } from 'node:os';
import { join } from 'node:path';
import { tryOr } from '../../services/base/errors.ts';
import { keepFresh } from '../../services/base/keep-fresh.ts';
import type { Environment } from '../temporal-config.ts';

/** Directory for downloaded programs: the user's cache, or, if that is not writable, a private directory in the system's temporary directory. */
export async function cacheDirectory(env: Environment = process.env): Promise<string> {
  const home = env.HOME || tryOr(homedir, undefined); // throws for a user id without a name, as some containers have
  const base = env.XDG_CACHE_HOME || (home && join(home, '.cache'));
  const uid = process.getuid!();
  const fallback = join(tmpdir(), `feitian-${uid}`);
  const candidates = [...(base ? [join(base, 'feitian')] : []), fallback];
  for (const candidate of candidates) {
    try {
      await mkdir(candidate, { recursive: true, mode: 0o700 });
      await access(candidate, constants.W_OK | constants.X_OK);
      // Any user can create this directory in the shared temporary directory, and plant programs that we would run. So check its owner.
      if (candidate === fallback && !(await isOwn(candidate, uid))) continue;
      keepFresh(candidate);
      return candidate;
    } catch {}
  }
  throw new Error(`no directory for programs is writable: ${candidates.join(', ')}`);
}

async function isOwn(directory: string, uid: number): Promise<boolean> {
  const found = await stat(directory);
  return found.uid === uid && (found.mode & 0o022) === 0;
}
