/** Runs a private Postgres: one that only the keeper can reach, on a data directory that is being created or checked. */
import { setTimeout as delay } from 'node:timers/promises';
import { type Settings, settingsText } from '../core/postgres-settings.ts';
import { type Child, type ChildContext, startChild } from './child.ts';
import type { PostgresSocket } from './connect.ts';
import { writePrivateFile } from './home.ts';
import { readPostmasterState } from './postmaster-file.ts';

export const HBA_FILE = 'hba.conf';

export interface DataDirectory extends ChildContext {
  bin: string;
  /** The name of the data directory in the instance's home. */
  directory: string;
  signal: AbortSignal;
}

/** These ports only name the unix socket, and no instance has such a low one. `trial` is for the data directory of a test restore. */
const PORTS = { trial: 5_431, other: 5_432 };
export const privateSocket = ({ home, directory }: Pick<DataDirectory, 'home' | 'directory'>): PostgresSocket => ({
  sockets: home.sockets,
  port: directory === 'trial' ? PORTS.trial : PORTS.other,
});

/** Settings that keep the server private. They also go on the command line, because `alter system` overrides the configuration file. */
function isolatingSettings(files: DataDirectory): Settings {
  const { sockets, port } = privateSocket(files);
  return {
    listen_addresses: '',
    port: String(port),
    unix_socket_directories: sockets,
    hba_file: files.home.at(HBA_FILE),
    autovacuum: 'off',
    // A subscription in a copy would consume changes meant for the original.
    max_logical_replication_workers: '0',
  };
}

/** If `settings` enable archiving without an `archive_command`, Postgres keeps its WAL for the next server to archive. */
export async function writePrivateSettings(files: DataDirectory, settings: Settings): Promise<void> {
  await writePrivateFile(
    files.home,
    `${files.directory}/postgresql.conf`,
    settingsText({ archive_mode: 'off', ...settings, ...isolatingSettings(files) }),
  );
}

/** Starts a private Postgres, waits for its recovery without a timeout, runs `use`, and stops it. Errors: PostgresFailed, the signal's reason. */
export async function withPrivatePostgres<T>(
  files: DataDirectory,
  settings: Settings,
  use: (socket: PostgresSocket) => Promise<T>,
): Promise<T> {
  const { home, bin, directory, signal } = files;
  await writePrivateSettings(files, settings);
  signal.throwIfAborted();
  const write = (line: string): void => files.output.write(`${directory}: ${line}`);
  const options = Object.entries(isolatingSettings(files)).flatMap(([name, value]) => ['-c', `${name}=${value}`]);
  const child = startChild({ home, output: { write } }, [`${bin}/postgres`, '-D', home.at(directory), ...options]);
  let hasEnded = false;
  void child.ended.then(() => (hasEnded = true));
  const quit = (): void => child.signal('SIGQUIT');
  signal.addEventListener('abort', quit);
  try {
    const socket = privateSocket(files);
    while (!(await isReady(files, child))) {
      signal.throwIfAborted();
      if (hasEnded) throw child.failure('Postgres has ended');
      await delay(50);
    }
    const result = await use(socket);
    child.signal('SIGINT');
    if ((await child.ended) !== 0) throw child.failure('Postgres did not stop cleanly');
    return result;
  } finally {
    signal.removeEventListener('abort', quit);
    quit();
    await child.ended;
  }
}

async function isReady({ home, directory }: DataDirectory, { pid }: Child): Promise<boolean> {
  const postmaster = await readPostmasterState(home.at(directory));
  return postmaster?.pid === pid && postmaster?.state === 'ready';
}
