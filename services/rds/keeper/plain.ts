import { type Database, RdsError } from '../contract.ts';
import { settingsText } from '../core/postgres-settings.ts';
import { startChild } from './child.ts';
import { type Engine, SETTINGS_FILE, type Surroundings } from './engine.ts';
import { discard, writeOwn } from './home.ts';
import { RULES_FILE } from './private-postgres.ts';

/** The engine for a single instance: runs Postgres directly, without Patroni. */
export async function startPlain(surroundings: Surroundings, { name, version }: Database, bin: string): Promise<Engine> {
  const { home, host, ports } = surroundings;
  const place = {
    listen_addresses: host.listen,
    port: String(ports.postgres),
    unix_socket_directories: home.sockets,
    hba_file: home.at(RULES_FILE),
  };
  await writeOwn(home, `${version}/postgresql.conf`, settingsText({ include: home.at(SETTINGS_FILE), ...place }));
  // May be left over from a Patroni that failed to start.
  await discard(home, `${version}/standby.signal`);
  const child = startChild(surroundings, [`${bin}/postgres`, '-D', home.at(version)]);
  const stop = async (): Promise<void> => {
    child.signal('SIGINT');
    await child.ended;
  };
  const alone = (): Promise<never> => Promise.reject(new RdsError('NotPossible', `${name} has no standby`));
  return {
    ended: child.ended.then(() => child.failure('Postgres has ended')),
    look: async () => ({ isLeader: true }),
    apply: async () => {},
    // The keeper restarts a Postgres that has stopped.
    restart: stop,
    switchover: alone,
    copyAgain: alone,
    stop,
    kill: () => child.signal('SIGKILL'),
    resign: async () => {},
  };
}
