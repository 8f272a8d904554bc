import { type FSWatcher, watch } from 'node:fs';
import { stat } from 'node:fs/promises';
import { basename, dirname } from 'node:path';

/** Interval for polling the file, because change events can be lost, and some file systems do not send any. */
const POLL_MS = 5_000;
/** `onChange` is called once in this many polls even if the file seems unchanged, in case the caller's last read of it failed. */
const REREAD_EVERY_POLLS = 12;
/** Debounce time for change events, because one change usually causes several. */
const DEBOUNCE_MS = 20;

/**
 * Calls `onChange` soon after a file may have changed. Watches the directory, because an atomic rename replaces the file's inode. Does not keep the
 * process alive. @returns a function that stops watching
 */
export function watchFile(path: string, onChange: () => void): () => void {
  let debounceTimer: NodeJS.Timeout | undefined;
  const debounce = (): void => {
    debounceTimer ??= setTimeout(() => {
      debounceTimer = undefined;
      onChange();
    }, DEBOUNCE_MS).unref();
  };
  let last = { version: '', checks: 0 };
  const check = async (): Promise<void> => {
    const found = await stat(path).catch(() => undefined);
    const version = found ? `${found.ino} ${found.size} ${found.mtimeMs} ${found.ctimeMs}` : 'none';
    if (version === last.version && ++last.checks < REREAD_EVERY_POLLS) return;
    last = { version, checks: 0 };
    onChange();
  };
  const timer = setInterval(check, POLL_MS).unref();
  const name = basename(path);
  let watcher: FSWatcher | undefined;
  try {
    // In a mounted directory, such as one of Kubernetes, a symbolic link changes (`..data`) instead of the file itself.
    watcher = watch(dirname(path), { persistent: false }, (_, changed) => {
      if (changed === null || changed === name || changed.startsWith('..')) debounce();
    });
    watcher.on('error', () => watcher?.close());
  } catch {
    // The system has no more watches available. The timer still checks the file.
  }
  return () => {
    clearInterval(timer);
    clearTimeout(debounceTimer);
    watcher?.close();
  };
}
