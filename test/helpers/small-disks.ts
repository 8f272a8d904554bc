import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** Mounts a small disk that a test can fill quickly or remove. Needs root on Linux. */
export function mountSmallDisk(directory: string, mib: number): void {
  mkdirSync(directory, { recursive: true });
  execFileSync('mount', ['-t', 'tmpfs', '-o', `size=${mib}m`, 'tmpfs', directory], { stdio: 'pipe' });
}

/** Simulates a pulled cable: open files stay usable, and new opens find the empty mount point. */
export function unmountDisk(directory: string): void {
  execFileSync('umount', ['--lazy', directory], { stdio: 'pipe' });
}

export function isMounted(directory: string): boolean {
  return readFileSync('/proc/mounts', 'utf8').includes(` ${directory} `);
}

/** Remounts the disk read-only, as the kernel does after an error. Works only while no file on it is open for writing. */
export function makeReadOnly(directory: string): void {
  execFileSync('mount', ['-o', 'remount,ro', directory], { stdio: 'pipe' });
}

export function canMount(): boolean {
  const directory = mkdtempSync(join(tmpdir(), 'feitian-test-mount-'));
  try {
    mountSmallDisk(directory, 1);
    unmountDisk(directory);
    return true;
  } catch {
    return false;
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}
