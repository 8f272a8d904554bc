import { type FSWatcher, watch } from 'node:fs';
import { stat } from 'node:fs/promises';
import { basename, dirname } from 'node:path';

/** Interval for checking the file, because change events can be lost, and some file systems do not send any. */
const LOOK_MS = 5_000;
/** A file that seems unchanged is read only at every so many checks, in case that the last reading has failed. */
const READ_EVERY = 12;
/** Wait time after a change event, because one change usually causes several events. */
const SETTLE_MS = 20;

/**
 * Calls `look` soon after a file may have changed. It watches the directory, because a file that is renamed into place is a new file.
 * It does not keep the process running. @returns a function that stops it.
 */
export function watchFile(path: string, look: () => void): () => void {
  let settling: NodeJS.Timeout | undefined;
  const soon = (): void => {
    settling ??= setTimeout(() => {
      settling = undefined;
      look();
    }, SETTLE_MS).unref();
  };
  let last = { version: '', checks: 0 };
  const check = async (): Promise<void> => {
    const found = await stat(path).catch(() => undefined);
    const version = found ? `${found.ino} ${found.size} ${found.mtimeMs} ${found.ctimeMs}` : 'none';
    if (version === last.version && ++last.checks < READ_EVERY) return;
    last = { version, checks: 0 };
    look();
  };
  const timer = setInterval(check, LOOK_MS).unref();
  const name = basename(path);
  let watcher: FSWatcher | undefined;
  try {
    // In a mounted directory, such as one of Kubernetes, a symbolic link changes (`..data`) instead of the file itself.
    watcher = watch(dirname(path), { persistent: false }, (_, changed) => {
      if (changed === null || changed === name || changed.startsWith('..')) soon();
    });
    watcher.on('error', () => watcher?.close());
  } catch {
    // The system has no more watches available. The timer still checks the file.
  }
  return () => {
    clearInterval(timer);
    clearTimeout(settling);
    watcher?.close();
  };
}
