import { spawn } from 'node:child_process';
import { tmpdir } from 'node:os';

/** systemd deletes files in /tmp that were not accessed for 10 days, and macOS after 3 days. */
const TOUCH_EVERY_MS = 6 * 3_600_000;

const kept = new Set<string>();

const isTemporary = (path: string): boolean =>
  [tmpdir(), '/tmp', '/private/tmp', '/var/tmp'].some((directory) => path.startsWith(`${directory}/`));

/**
 * Protects a file or a tree from the system's cleanup of /tmp while this process lives, by updating its access times now and every few hours. Does
 * nothing for a path outside the temporary directories.
 */
export function keepFresh(path: string): void {
  if (!isTemporary(path) || kept.has(path)) return;
  kept.add(path);
  const touch = (): void =>
    spawn('find', [path, '-xdev', '-exec', 'touch', '-ach', '{}', '+'], { stdio: 'ignore', cwd: '/', env: { PATH: process.env.PATH } })
      .on('error', () => {}) // If `find` cannot start, the next round tries again.
      .unref();
  touch();
  setInterval(touch, TOUCH_EVERY_MS).unref();
}
