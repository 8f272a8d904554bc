/**
 * Runs a replicated database's instance under Patroni, which starts Postgres, chooses the synchronous standby and fails over. The keeper calls its
 * REST API. Patroni keeps its state in Nuwa, as a ZooKeeper client (a "guest" of Nuwa) below GUESTS_PATH.
 */

import { isDeepStrictEqual } from 'node:util';
import { systemClock } from '../../base/clock.ts';
import { startLoop } from '../../base/loop.ts';
import { createGuestSubtree, keepFollowing } from '../../nuwa/client.ts';
import { GUESTS_PATH } from '../../nuwa/contract.ts';
import { ADMIN, type Database, RdsError } from '../contract.ts';
import { type PatroniInstance, patroniFile, patroniScopeOf, sharedSettings } from '../core/patroni-settings.ts';
import { CA_FILE, CERTIFICATE_FILE, REPLICATOR } from '../core/postgres-settings.ts';
import { passwordOf } from '../passwords.ts';
import { type Engine, type EngineStatus, type KeeperContext, SETTINGS_FILE } from './engine.ts';
import { forgetStartOptions, hasData, writePrivateFile } from './home.ts';
import { createApiClient, createLivenessCheck, PATRONI_FILE, PATRONI_USER, releaseLeaderLock, spawnPatroni } from './patroni-process.ts';
import { HBA_FILE } from './private-postgres.ts';

/** How often Patroni's ZooKeeper addresses are compared with Nuwa's members. */
const SERVERS_CHECK_MS = 5_000;

/** Starts Patroni. Its ZooKeeper node `sync` names the standby that may take over (`successor`), and `leader` is the leader lock. */
export async function startPatroni(context: KeeperContext, database: Database, bin: string): Promise<Engine> {
  const { home, node, nuwa, programs } = context;
  const program = await programs.patroni();
  let servers = context.nuwaServers();
  let instance = await patroniInstanceOf(context, database, bin);
  await createGuestSubtree(nuwa, patroniScopeOf(database), instance.zookeeper.login);
  let file = JSON.stringify(patroniFile(database, instance));
  await forgetStartOptions(home, database.version);
  const child = await spawnPatroni(context, program, file);
  let call = await createApiClient(instance);
  const stopWatching = new AbortController();
  let successor: string | undefined;
  void keepFollowing(nuwa, `${GUESTS_PATH}/${patroniScopeOf(database)}/sync`, {
    withSelf: true,
    signal: stopWatching.signal,
    onUpdate(update) {
      const value = update.kind === 'snapshot' ? update.nodes[0]?.value : update.event.value;
      const { leader, sync_standby } = JSON.parse(Buffer.from(value ?? []).toString() || '{}') as {
        leader?: string;
        sync_standby?: string;
      };
      successor = leader === node ? sync_standby : undefined;
    },
    onError: (error) => context.log.warn({ error }, 'patroni.not_followed'),
  });
  void child.ended.then(() => stopWatching.abort());
  let latest = database;
  let reloading = Promise.resolve();
  const rewriteFile = async (): Promise<void> => {
    const next = JSON.stringify(patroniFile(latest, instance));
    if (next === file) return;
    await writePrivateFile(home, PATRONI_FILE, next);
    await call('POST', '/reload', {});
    file = next;
  };
  const reload = (): Promise<void> => (reloading = reloading.then(rewriteFile, rewriteFile));
  const round = async (): Promise<void> => {
    const current = context.nuwaServers();
    if (isDeepStrictEqual(current, servers)) return;
    const hosts = await context.zookeeper();
    instance = { ...instance, zookeeper: { ...instance.zookeeper, hosts } };
    await reload();
    if (hosts.length === current.length) servers = current;
  };
  startLoop({
    name: 'patroni.servers',
    intervalMs: SERVERS_CHECK_MS,
    signal: stopWatching.signal,
    clock: systemClock,
    log: context.log,
    round,
  });
  const command = async (method: string, path: string, body: object): Promise<void> => {
    const { status, answer } = await call(method, path, body);
    if (status !== 200) throw new RdsError('NotPossible', `Patroni says: ${answer}`);
  };
  const assertAlive = createLivenessCheck((...args) => call(...args));
  return {
    ended: child.ended.then(() => child.failure('Patroni has ended')),
    async poll(): Promise<EngineStatus> {
      await assertAlive();
      const { status, answer } = await call('GET', '/primary');
      const { state, pending_restart } = JSON.parse(answer) as { state: string; pending_restart?: boolean };
      const problem = state.includes('failed') ? { problem: child.failure(`Postgres: ${state}`).reason } : {};
      const needsRestart = pending_restart === true;
      return { isLeader: status === 200, successor, isCopying: state === 'creating replica', needsRestart, ...problem };
    },
    async apply(now, isPrimary) {
      latest = now;
      await reload();
      if (!isPrimary) return;
      const { status, answer } = await call('GET', '/config');
      if (status !== 200 || !isDeepStrictEqual(JSON.parse(answer), sharedSettings(now)))
        await command('PUT', '/config', sharedSettings(now));
    },
    async reloadCertificate() {
      child.signal('SIGHUP');
      call = await createApiClient(instance);
    },
    restart: () => command('POST', '/restart', {}),
    switchover: (to) => command('POST', '/switchover', { leader: node, candidate: to }),
    copyAgain: () => command('POST', '/reinitialize', { force: true }),
    async stop() {
      child.signal('SIGTERM');
      await child.ended;
    },
    kill: () => child.signal('SIGKILL'),
    resign: () => releaseLeaderLock(nuwa, patroniScopeOf(database), node),
  };
}

async function patroniInstanceOf(
  { home, node, host, ports, key, zookeeper, tls }: KeeperContext,
  database: Database,
  bin: string,
): Promise<PatroniInstance> {
  const at = (port: number) => ({ listen: `${host.listen}:${port}`, connect_address: `${host.reachable}:${port}` });
  const password = (user: string): string => passwordOf(key, database, user);
  return {
    node,
    postgres: at(ports.postgres),
    api: at(ports.patroni),
    zookeeper: { hosts: await zookeeper(), path: GUESTS_PATH, login: `${patroniScopeOf(database)}:${password(PATRONI_USER)}` },
    bin,
    dataDir: home.at(database.version),
    // Relative, because the instance's directory (`home`) can move, and Patroni may start Postgres with the configuration that it wrote last time.
    files: { settings: `../${SETTINGS_FILE}`, rules: home.at(HBA_FILE), sockets: home.sockets, passwords: home.at('pgpass') },
    passwords: { admin: password(ADMIN), replicator: password(REPLICATOR), patroni: password(PATRONI_USER) },
    hasData: await hasData(home, database.version),
    tls: tls && { certificateFile: home.at(CERTIFICATE_FILE), caFile: home.at(CA_FILE) },
  };
}
