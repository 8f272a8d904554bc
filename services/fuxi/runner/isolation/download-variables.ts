import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { AttemptAssignment } from '../messages.ts';
import type { RunnerServices } from '../runner-services.ts';
import { writeReadable } from './trust.ts';

const COPY = '.feitian-download-ca.pem';
/** Those that Git, curl and Python read. */
const AUTHORITY_VARIABLES = ['GIT_SSL_CAINFO', 'CURL_CA_BUNDLE', 'REQUESTS_CA_BUNDLE', 'SSL_CERT_FILE'];
const PROXY_VARIABLE = /^(?:https?|all)_proxy$/i;

/**
 * The variables with which Git and Python download as the node does. The task's own settings take precedence. The authorities are copied into the
 * task's temporary directory, because a sandbox or an image may hide the node's files.
 */
export function downloadVariables(
  { downloads, env = {}, caFile }: AttemptAssignment,
  { tmpDirectory, sandbox }: RunnerServices,
): Record<string, string> {
  if (!downloads) return {};
  const hasOwnProxy = Object.keys(env).some((name) => PROXY_VARIABLE.test(name));
  const variables = hasOwnProxy ? {} : { ...downloads.proxies };
  if (downloads.authorities) {
    writeReadable(join(tmpDirectory, COPY), downloads.authorities + (caFile ? readFileSync(caFile, 'utf8') : ''));
    const seen = join(sandbox?.hasNamespaces ? '/tmp' : tmpDirectory, COPY);
    for (const name of AUTHORITY_VARIABLES) variables[name] = seen;
  }
  return Object.fromEntries(Object.entries(variables).filter(([name]) => !(name in env)));
}
