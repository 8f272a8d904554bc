/** Starts a temporary Temporal server on restored files, which ends with this process. No worker knows its port, so no workflow makes progress. */

import { basename, join } from 'node:path';
import type { Client } from '@temporalio/client';
import { gunzipped } from '../../services/backup/client.ts';
import type { BackupStore } from '../../services/backup/contract.ts';
import type { StoredFile } from '../../services/backup/core/manifest.ts';
import { ClusterError } from '../errors.ts';
import { freePort } from '../setup/ports.ts';
import { ensureTemporalCli } from '../setup/temporal.ts';
import { startGuarded } from '../supervisor/guarded-process.ts';
import { awaitTemporal, markedNamespace, temporalCommand, WITH_WORKFLOW_PAUSE } from '../temporal-server/dev-server.ts';
import { copyFromStore } from './write-stored.ts';

const START_MS_MAX = 120_000;

export async function unpackTemporalFiles(store: BackupStore, files: readonly StoredFile[], home: string): Promise<void> {
  for (const file of files) await copyFromStore(store, file, join(home, basename(file.name, '.gz')), gunzipped);
}

/** Runs `work` with a client of the cluster's namespace (`markedNamespace`). The database is in `home`. Errors: NoTemporal, StartFailed. */
export async function withScratchTemporal<T>(home: string, logFile: string, work: (client: Client) => Promise<T>): Promise<T> {
  const [{ path: cli }, { connectClient }] = await Promise.all([ensureTemporalCli(), import('../temporal/connect.ts')]);
  const ports = { grpc: await freePort(), ui: await freePort(), http: await freePort(), metrics: await freePort() };
  const command = await temporalCommand(cli, join(home, 'temporal.db'), 'default', ports, WITH_WORKFLOW_PAUSE);
  const env = { PATH: process.env.PATH, USER: `${process.getuid!()}`, HOME: home };
  const server = await startGuarded(command, { logFile, stopSignal: 'TERM', env });
  try {
    const exited = new AbortController();
    void server.ended.then(() => exited.abort());
    const timeout = setTimeout(() => exited.abort(), START_MS_MAX);
    await awaitTemporal(ports, 'default', exited.signal)
      .catch((cause) => {
        throw new ClusterError('StartFailed', `Temporal did not start; see ${logFile}`, { cause });
      })
      .finally(() => clearTimeout(timeout));
    const client = await connectClient({ address: `127.0.0.1:${ports.grpc}`, namespace: await markedNamespace(ports) });
    return await work(client).finally(() => client.connection.close());
  } finally {
    await server.stop();
  }
}
