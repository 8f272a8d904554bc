import { existsSync } from 'node:fs';
import { mkdir, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { acquireLock } from '../../services/base/file-lock.ts';
import { ClusterError } from '../errors.ts';

/** The lock file that serializes changes to a directory of keys and tokens. Readers need no lock: files are replaced atomically. */
const LOCK = 'changes.lock';
/** A change writes a few files. The longest, making the keys of a large deployment, takes seconds. */
const WAIT_MS_MAX = 60_000;
const RETRY_MS = 20;

/** Marks the keys of a control host, which it shares with the others. */
export const REPLICA_FILE = 'replica.json';

export const areKeysShared = (directory: string): boolean =>
  existsSync(join(directory, REPLICA_FILE)) && existsSync(join(dirname(directory), 'host.json'));

/** Like `withLocalKeysLock`. On a control host it locks the whole cluster's keys, and returns when a majority has the change. */
export async function withKeysLock<T>(directory: string, change: () => Promise<T>): Promise<T> {
  if (!areKeysShared(directory)) return await withLocalKeysLock(directory, change);
  const [{ readHost }, { changeHostKeys }] = await Promise.all([import('../directory/host-file.ts'), import('./hosts/command-keys.ts')]);
  return await changeHostKeys(readHost(dirname(directory))!, change);
}

/** Runs `change` while holding the lock. `change` must not lock the same directory again. Errors: KeysBusy, after a minute. */
export async function withLocalKeysLock<T>(directory: string, change: () => Promise<T>): Promise<T> {
  await mkdir(directory, { recursive: true, mode: 0o700 });
  const path = join(directory, LOCK);
  const untilMs = performance.now() + WAIT_MS_MAX;
  for (;;) {
    const outcome = await acquireLock(path);
    if (outcome.acquired) break;
    if (performance.now() > untilMs) {
      const { pid } = outcome.holder;
      const advice = `If it hangs, end it with "kill -KILL ${pid}", which frees the lock`;
      throw new ClusterError('KeysBusy', `process ${pid} has been changing the keys in ${directory} for a minute. ${advice}`);
    }
    await delay(RETRY_MS * (1 + Math.random()));
  }
  try {
    return await change();
  } finally {
    await rm(path, { force: true });
  }
}
