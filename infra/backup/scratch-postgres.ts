/** Starts the Postgres of a stopped cluster temporarily, for the steps of a restore that need it. */
import { join } from 'node:path';
import { ClusterError } from '../errors.ts';
import { startGuardedPostgres } from '../postgres/embedded/guarded-postgres.ts';
import { awaitPostgres, postgresUrl, preparePostgres } from '../postgres/embedded/server.ts';
import { freePort } from '../setup/ports.ts';

const START_MS_MAX = 120_000;

/** Starts Postgres in a cluster's directory, and first creates the database if there is none. @returns its URL, and a function that stops it */
async function startScratchPostgres(dir: string): Promise<{ url: string; stop(): Promise<void> }> {
  const home = await preparePostgres(dir);
  const port = await freePort();
  const logFile = join(dir, 'logs', 'postgres.log');
  const { stop } = await startGuardedPostgres(home, { port, logFile });
  try {
    await awaitPostgres(home, port, AbortSignal.timeout(START_MS_MAX));
  } catch (cause) {
    await stop();
    throw new ClusterError('StartFailed', `Postgres did not start; see ${logFile}`, { cause });
  }
  return { url: postgresUrl(home, port), stop };
}

/** Runs `work` with the database at `databaseUrl`, or else with the cluster's own, which runs only for that time. */
export async function withRestoreDatabase<T>(
  { dir, databaseUrl }: { dir: string; databaseUrl: string | undefined },
  work: (url: string) => Promise<T>,
): Promise<T> {
  if (databaseUrl !== undefined) return await work(databaseUrl);
  const server = await startScratchPostgres(dir);
  try {
    return await work(server.url);
  } finally {
    await server.stop();
  }
}
