/** The role `postgres`. It is ready once its instance is the primary or streams from it, which can take as long as a clone. After a failure it exits. */
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { messageOf } from '../../services/base/errors.ts';
import { acquireLock } from '../../services/base/file-lock.ts';
import { createLogger } from '../../services/base/log.ts';
import { createGuestSubtree, joinCluster } from '../../services/nuwa/client.ts';
import { accessRules, settingsText, TLS_SETTINGS } from '../../services/rds/core/postgres-settings.ts';
import { SETTINGS_FILE } from '../../services/rds/keeper/engine.ts';
import { type Home, openHome, removeFromHome, writePrivateFile } from '../../services/rds/keeper/home.ts';
import { HBA_FILE } from '../../services/rds/keeper/private-postgres.ts';
import type { StartRole } from '../../services/roles/config-contract.ts';
import { type Host, readHost } from '../directory/host-file.ts';
import { clusterDirectory } from '../directory/layout.ts';
import { ClusterError } from '../errors.ts';
import { postgresUser } from '../setup/postgres-user.ts';
import { clearEarlierRun, INCOMPLETE, prepareDataDirectory } from './data-directory.ts';
import { SCOPE } from './group.ts';
import { Instance } from './instance.ts';
import { findPostgresPrograms } from './on-host.ts';
import { reportMetrics } from './sample.ts';
import { SETTINGS, zookeeperLogin } from './settings.ts';

export const start: StartRole = async ({ cluster, nuwa: servers, identity }) => {
  const log = createLogger({ role: 'postgres' });
  const { layout, member } = host();
  const home = await takeHome(layout.dataOf('postgres'));
  const { nuwa, leave } = await joinCluster({ cluster, nuwa: servers, creator: `postgres/${member.name}`, identity, log });
  const output = { write: (line: string): void => void process.stderr.write(`${line}\n`) };
  const context = { ...(await findPostgresPrograms()), home, output, host, nuwa, log };
  await createGuestSubtree(nuwa, SCOPE, zookeeperLogin(host()));
  await prepareDataDirectory(context, host());

  const instance = new Instance(context);
  const exitReason = new Promise<string>((resolve) => {
    void instance
      .run()
      .catch(messageOf)
      .then((why) => why !== undefined && resolve(why));
  });
  let failure: string | undefined;
  void exitReason.then((why) => (failure = why));
  while (!instance.isServing) {
    if (failure !== undefined) throw new ClusterError('NoPostgres', failure);
    await delay(100);
  }
  await removeFromHome(home, INCOMPLETE);
  reportMetrics(instance, () => host().control.length);
  let stopped: Promise<void> | undefined;
  return { exitReason, stop: () => (stopped ??= instance.stop().then(leave)) };
};

function host(): Host {
  const found = readHost(clusterDirectory(undefined));
  if (found) return found;
  const why = 'the role postgres runs only on a host of feitian init or feitian join';
  throw new ClusterError('BadConfig', `${why}. Give roles that you start by hand your own Postgres, in FEITIAN_DATABASE_URL`);
}

/** The lock comes first, because a second process would kill the Postgres of the first. */
async function takeHome(directory: string): Promise<Home> {
  await mkdir(directory, { recursive: true, mode: 0o700 });
  const lock = await acquireLock(join(directory, 'role.lock'));
  if (!lock.acquired) throw new ClusterError('NoPostgres', `the role postgres already runs in ${directory}, as process ${lock.holder.pid}`);
  const home = await openHome(directory, await postgresUser());
  await clearEarlierRun(home);
  await writePrivateFile(home, HBA_FILE, accessRules(false, true));
  await writePrivateFile(home, SETTINGS_FILE, settingsText({ ...SETTINGS, ...TLS_SETTINGS }));
  return home;
}
