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
  if (image) {
    // The program owns the directory, and may have left a link under this name.
    rmSync(join(tmpDirectory, COPY), { force: true });
    const copy = openSync(join(tmpDirectory, COPY), 'wx');
    try {
      fchmodSync(copy, 0o644);
      writeFileSync(copy, readFileSync(caFile));
    } finally {
      closeSync(copy);
    }
  }
  return { ...env, ...trustVariables(env, image ? `/tmp/${COPY}` : caFile) };
}

/** For a module, which runs in this process. Node reads NODE_EXTRA_CA_CERTS only at its start, and Node 20 has no call for the same. */
export function trustInThisProcess(caFile: string): void {
  const ca = readFileSync(caFile, 'utf8');
  tls.createSecureContext = (options) => createSecureContext({ ...options, ca: options?.ca ?? ca });
}
