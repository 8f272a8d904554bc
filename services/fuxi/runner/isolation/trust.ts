/** Lets a task's program verify the certificates of a secure cluster's databases, buckets and tables. */
import { closeSync, fchmodSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import tls from 'node:tls';
import { trustVariables } from '../../../base/trust.ts';
import type { AttemptAssignment } from '../messages.ts';
import type { RunnerServices } from '../runner-services.ts';

const COPY = '.feitian-ca.pem';
const { createSecureContext } = tls;

/** The task's own variables, and those that name the authorities. An image lacks the node's files, so it gets a copy in its /tmp. */
export function variablesWithTrust({ env, caFile, image }: AttemptAssignment, { tmpDirectory }: RunnerServices): AttemptAssignment['env'] {
  if (!env || !caFile) return env;
  if (image) writeReadable(join(tmpDirectory, COPY), readFileSync(caFile));
  return { ...env, ...trustVariables(env, image ? `/tmp/${COPY}` : caFile) };
}

/** Writes a file into the program's directory. The program may have left a link under this name. */
export function writeReadable(path: string, content: Buffer | string): void {
  rmSync(path, { force: true });
  const file = openSync(path, 'wx');
  try {
    fchmodSync(file, 0o644);
    writeFileSync(file, content);
  } finally {
    closeSync(file);
  }
}

/** For a module, which runs in this process. Node reads NODE_EXTRA_CA_CERTS only at its start, and Node 20 has no call for the same. */
export function trustInThisProcess(caFile: string): void {
  const ca = readFileSync(caFile, 'utf8');
  tls.createSecureContext = (options) => createSecureContext({ ...options, ca: options?.ca ?? ca });
}
