import { randomBytes } from 'node:crypto';
import { chmod, mkdir, readdir, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { succeeds } from '../../services/base/errors.ts';

/** An external program that may have to be downloaded, such as Temporal's CLI. */
export interface Program {
  /** File name on PATH and in the cache. */
  name: string;
  /** Starts the program and returns its version. Fails if it does not run on this host or is a different program. */
  version(path: string): Promise<string>;
}

/**
 * Moves a downloaded program into the cache, `<cache>/<program>/<version>/<program>`. The last step is an atomic rename, so a cached program is
 * always complete. If two processes download it at once, the second rename replaces the file with the same contents.
 */
export async function addToCache(cache: string, program: Program, version: string, from: string): Promise<string> {
  const directory = join(cache, program.name, version);
  await mkdir(directory, { recursive: true });
  const temporary = join(directory, `.${program.name}.${randomBytes(4).toString('hex')}`);
  try {
    await rename(from, temporary);
    await chmod(temporary, 0o755);
    await program.version(temporary);
    await rename(temporary, join(directory, program.name));
  } finally {
    await rm(temporary, { force: true });
  }
  return join(directory, program.name);
}

/** The newest cached version of `program` that runs on this host. */
export async function cachedProgram(cache: string, program: Program): Promise<string | undefined> {
  const versions = await readdir(join(cache, program.name)).catch(() => [] as string[]);
  for (const version of versions.sort((a, b) => b.localeCompare(a, 'en', { numeric: true }))) {
    const path = join(cache, program.name, version, program.name);
    if (await programRuns(program, path)) return path;
  }
  return undefined;
}

export async function programRuns(program: Program, path: string): Promise<boolean> {
  return succeeds(program.version(path));
}
