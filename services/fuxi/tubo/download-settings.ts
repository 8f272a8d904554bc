/**
 * The node's proxies and authorities, for the two steps of tasks that download for the user: the fetch of a source, and `dbt deps`. Like the settings
 * of an installer, they are not for a task's own program.
 */

import { readdir, readFile } from 'node:fs/promises';
import { delimiter, join } from 'node:path';
import { rootCertificates } from 'node:tls';
import { proxyVariables } from '../../base/proxy-for.ts';
import { runProgram } from '../../base/run-program.ts';
import { SYSTEM_AUTHORITIES } from '../../base/trust.ts';
import type { Program } from '../contract.ts';
import { hasPrivateDatabase } from '../core/kinds/duckdb.ts';
import { packsSource } from '../core/sources/fetch-job.ts';
import type { DownloadSettings } from '../runner/messages.ts';

/** Each program reads only some of these. */
const FILE_VARIABLES = ['SSL_CERT_FILE', 'GIT_SSL_CAINFO', 'REQUESTS_CA_BUNDLE', 'CURL_CA_BUNDLE', 'NODE_EXTRA_CA_CERTS'];
/** A file may have a private key too. */
const CERTIFICATE = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;
const GIT_TIMEOUT_MS = 10_000;

export const downloadsForUser = (program: Program): boolean =>
  packsSource(program) || (hasPrivateDatabase(program) && program.duckdb.dbt !== undefined);

/** @param env the node's variables */
export async function downloadSettings(env: NodeJS.ProcessEnv): Promise<DownloadSettings> {
  const inDirectories = await Promise.all((env.SSL_CERT_DIR ?? '').split(delimiter).map(filesIn));
  const named = await certificatesIn([
    ...FILE_VARIABLES.flatMap((name) => env[name] ?? []),
    ...inDirectories.flat(),
    ...(await filesOfGit(env)),
  ]);
  const ofSystem = await certificatesIn(SYSTEM_AUTHORITIES);
  const proxies = proxyVariables(env);
  // A system without a file keeps its authorities elsewhere, such as in a keychain.
  if (named.length + ofSystem.length === 0) return { proxies };
  const all = new Set([...named, ...(ofSystem.length > 0 ? ofSystem : rootCertificates)]);
  return { proxies, authorities: `${[...all].join('\n')}\n` };
}

async function filesIn(directory: string): Promise<string[]> {
  const names = await readdir(directory).catch(() => []);
  return names.map((name) => join(directory, name));
}

/** The authorities in /etc/gitconfig, which our variable for Git would replace. */
async function filesOfGit(env: NodeJS.ProcessEnv): Promise<string[]> {
  const args = ['config', '--system', '--includes', '--null', '--get-regexp', '^http\\.(.*\\.)?sslcainfo$'];
  // Git fails if there is none.
  const { stdout } = await runProgram('git', args, { env, timeoutMs: GIT_TIMEOUT_MS }).catch(() => ({ stdout: '' }));
  return stdout.split('\0').flatMap((entry) => entry.split('\n')[1] ?? []);
}

async function certificatesIn(files: readonly string[]): Promise<string[]> {
  const texts = await Promise.all(files.map((file) => readFile(file, 'utf8').catch(() => '')));
  return texts.flatMap((text) => text.match(CERTIFICATE) ?? []);
}
