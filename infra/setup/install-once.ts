import { chmod, mkdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { acquireLock } from '../../services/base/file-lock.ts';
import { runProgram } from '../../services/base/run-program.ts';
import { exists } from '../exists.ts';
import { cacheDirectory } from './cache-directory.ts';
import { publicDirectory } from './postgres.ts';

const COMPLETE = '.complete';
const INSTALL_MS_MAX = 15 * 60_000;

/** Directory for the programs that RDS installs, such as Postgres and Patroni. Under root it is public, because another user runs them. */
export async function installationsDirectory(): Promise<string> {
  const directory = join(process.getuid!() === 0 ? await publicDirectory() : await cacheDirectory(), 'databases');
  await mkdir(directory, { recursive: true });
  if (process.getuid!() === 0) await chmod(directory, 0o755);
  return directory;
}

export const isInstalled = (directory: string): Promise<boolean> => exists(join(directory, COMPLETE));

/**
 * Installs into a directory, unless that is already done. A lock serialises the nodes of one host. There is no staging directory, because conda
 * writes the path into its files.
 */
export async function installOnce(name: string, install: (directory: string) => Promise<void>): Promise<string> {
  const directory = join(await installationsDirectory(), name);
  if (await isInstalled(directory)) return directory;
  while (!(await acquireLock(`${directory}.lock`)).acquired) await delay(200);
  try {
    if (await isInstalled(directory)) return directory;
    await rm(directory, { recursive: true, force: true });
    await install(directory);
    await writeFile(join(directory, COMPLETE), '');
    return directory;
  } finally {
    await rm(`${directory}.lock`, { force: true });
  }
}

/** Runs an installer with umask 022, so that its files are world-readable. @returns its output */
export async function runInstaller(command: readonly string[]): Promise<string> {
  return (await runProgram('/bin/sh', ['-c', 'umask 022 && exec "$@"', 'sh', ...command], { timeoutMs: INSTALL_MS_MAX })).stdout;
}
