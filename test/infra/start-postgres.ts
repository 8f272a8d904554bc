import { spawn } from 'node:child_process';
import { mkdir, open } from 'node:fs/promises';
import { join } from 'node:path';
import { ClusterError } from '../../infra/errors.ts';
import { awaitPostgres, postgresCommand, postgresEnvironment, postgresUrl, preparePostgres } from '../../infra/postgres/embedded/server.ts';
import { freePort } from '../../infra/setup/ports.ts';

export interface RunningPostgres {
  /** URL of the database `feitian`, including the password. */
  url: string;
  pid: number;
  stop(): Promise<void>;
}

/** Starts a separate Postgres in `directory`. It keeps running if the caller dies, so stop it. */
export async function startPostgres(directory: string, more: Readonly<Record<string, string>> = {}): Promise<RunningPostgres> {
  await mkdir(directory, { recursive: true });
  const home = await preparePostgres(directory);
  const port = await freePort();
  const { command, args } = postgresCommand(home, port, more);
  const log = await open(join(directory, 'postgres.log'), 'a');
  const child = spawn(command, args, { stdio: ['ignore', log.fd, log.fd], cwd: '/', env: postgresEnvironment(), ...home.programs.runAs });
  await log.close();
  const ended = new Promise<void>((resolve) => child.once('close', () => resolve()));
  const giveUp = new AbortController();
  void ended.then(() => giveUp.abort(new ClusterError('StartFailed', `postgres exited; see ${join(directory, 'postgres.log')}`)));
  const stop = async (): Promise<void> => {
    child.kill('SIGINT');
    await ended;
  };
  try {
    await awaitPostgres(home, port, giveUp.signal);
  } catch (error) {
    await stop();
    throw giveUp.signal.aborted ? giveUp.signal.reason : error;
  }
  return { url: postgresUrl(home, port), pid: child.pid!, stop };
}
