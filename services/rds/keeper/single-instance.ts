import { type Database, RdsError } from '../contract.ts';
import { settingsText } from '../core/postgres-settings.ts';
import { startChild } from './child.ts';
import { type Engine, type KeeperContext, SETTINGS_FILE } from './engine.ts';
import { removeFromHome, writePrivateFile } from './home.ts';
import { HBA_FILE } from './private-postgres.ts';

/** Starts a single-instance database's Postgres directly, without Patroni. `home` is the instance's directory, with a subdirectory per version. */
export async function startPlain(context: KeeperContext, { name, version }: Database, bin: string): Promise<Engine> {
  const { home, host, ports } = context;
  const endpoints = {
    listen_addresses: host.listen,
    port: String(ports.postgres),
    unix_socket_directories: home.sockets,
    hba_file: home.at(HBA_FILE),
  };
  await writePrivateFile(home, `${version}/postgresql.conf`, settingsText({ include: home.at(SETTINGS_FILE), ...endpoints }));
  // May be left over from a Patroni that failed to start.
  await removeFromHome(home, `${version}/standby.signal`);
  const child = startChild(context, [`${bin}/postgres`, '-D', home.at(version)]);
  const stop = async (): Promise<void> => {
    child.signal('SIGINT');
    await child.ended;
  };
  const noStandby = (): Promise<never> => Promise.reject(new RdsError('NotPossible', `${name} has no standby`));
  return {
    ended: child.ended.then(() => child.failure('Postgres has ended')),
    poll: async () => ({ isLeader: true }),
    apply: async () => {},
    // The keeper restarts a Postgres that has stopped.
    restart: stop,
    switchover: noStandby,
    copyAgain: noStandby,
    stop,
    kill: () => child.signal('SIGKILL'),
    resign: async () => {},
  };
}
