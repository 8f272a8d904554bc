/**
 * Processes write directly to their logs, so secrets are masked when a log is read. A log outlives the values that were printed into it, so the node
 * keeps those of earlier deployments too, encrypted, as lines of `<name> <sealed value>`.
 */
import { appendFile, mkdir, readFile } from 'node:fs/promises';
import { createMask, type Mask } from '../../secrets/client.ts';
import type { Deployment } from '../contract.ts';
import { unseal } from '../secrets/seal.ts';
import type { ApplicationPaths } from './paths.ts';

/** Call this before a process of the deployment starts. */
export async function rememberSecrets(paths: ApplicationPaths, { configuration: { secrets } }: Deployment): Promise<void> {
  if (!secrets) return;
  const known = await readLines(paths);
  const added = Object.entries(secrets)
    .map((entry) => entry.join(' '))
    .filter((line) => !known.includes(line));
  if (added.length === 0) return;
  await mkdir(paths.root, { recursive: true });
  // The first newline ends a line that a crash has truncated.
  await appendFile(paths.logSecretsFile, `\n${added.join('\n')}`, { mode: 0o600, flush: true });
}

export async function logMask(paths: ApplicationPaths, application: string): Promise<Mask> {
  const lines = await readLines(paths);
  if (lines.length === 0) return createMask([]);
  const key = Buffer.from(await readIfExists(paths.secretKeyFile), 'base64url');
  return createMask(
    lines.flatMap((line) => {
      const [name = '', sealed = ''] = line.split(' ');
      return unseal(key, { application, name }, sealed) ?? [];
    }),
  );
}

const readLines = async (paths: ApplicationPaths): Promise<string[]> =>
  (await readIfExists(paths.logSecretsFile)).split('\n').filter(Boolean);

const readIfExists = (file: string): Promise<string> =>
  readFile(file, 'utf8').catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return '';
    throw error;
  });
