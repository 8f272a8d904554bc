/** The archiver: a process of a local cluster that saves base backups and the WAL of its Postgres, for point-in-time recovery. */
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Archiver } from '../../services/archive/archiver.ts';
import { openStore } from '../../services/backup/client.ts';
import { createLogger } from '../../services/base/log.ts';
import { readArchiveSettings, writeArchiveSettings } from '../postgres/archive/settings.ts';
import { writeArchiveStatus } from '../postgres/archive/status.ts';
import { postgresUser } from '../setup/postgres-user.ts';
import type { ProcessMessage, ProcessSpec } from '../supervisor/process-run.ts';
import { STOP_TIERS } from '../supervisor/process-run.ts';
import type { StartContext } from './start-context.ts';

export const ARCHIVER = 'archiver';

const ENTRY = fileURLToPath(new URL('../bin/feitian.mjs', import.meta.url));

/** For the launcher. @returns a function that starts the archiver process; `undefined` if the cluster uses an external database */
export function archiverStarter(
  { layout, shape, start }: StartContext,
  env: ProcessSpec['env'],
  databaseUrl: string,
): (() => Promise<void>) | undefined {
  if (process.env.FEITIAN_DATABASE_URL) return undefined;
  const spec: ProcessSpec = {
    role: ARCHIVER,
    command: process.execPath,
    args: [ENTRY, 'archive', 'run'],
    env: { ...env, FEITIAN_DIR: layout.dir, FEITIAN_CLUSTER: shape.name, FEITIAN_DATABASE_URL: databaseUrl },
    log: layout.logOf(ARCHIVER),
    ready: 'message',
    stopSignal: 'SIGTERM',
    // Postgres (in the tier `engines`) archives its last WAL segment while it shuts down, so the archiver must stop after Postgres.
    stopTier: STOP_TIERS.engines + 1,
  };
  return () => start(spec);
}

/** Main function of the archiver process. Runs until SIGTERM or SIGINT. */
export async function runArchiver(env: Readonly<Record<string, string | undefined>>): Promise<void> {
  const { FEITIAN_DIR: clusterDir, FEITIAN_CLUSTER: cluster, FEITIAN_DATABASE_URL: databaseUrl } = env;
  const settings = clusterDir && readArchiveSettings(clusterDir);
  if (!settings || !cluster || !databaseUrl) throw new Error('this command is started by the launcher of a cluster that has an archive');
  const archiver = new Archiver({
    cluster,
    databaseUrl,
    dataDir: join(clusterDir, 'postgres'),
    runAs: await postgresUser(),
    store: openStore(settings.directory),
    keepMs: () => settings.keepMs,
    ...(settings.series ? { series: settings.series } : {}),
    onSeries: (series) => {
      // Saves the id of the series (a period of uninterrupted archiving), to continue it after a restart, unless archiving is off by now.
      if (readArchiveSettings(clusterDir))
        writeArchiveSettings(clusterDir, { directory: settings.directory, keepMs: settings.keepMs, series });
    },
    onStatus: (status) => writeArchiveStatus(clusterDir, status),
    log: createLogger({ role: ARCHIVER }),
  });
  const stopped = new Promise<void>((resolve) => {
    for (const signal of ['SIGTERM', 'SIGINT'] as const) process.once(signal, () => resolve());
  });
  archiver.start();
  const ready: ProcessMessage = { kind: 'ready' };
  process.send?.(ready);
  await stopped;
  await archiver.stop();
}
