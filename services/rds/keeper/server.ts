/**
 * Entry point of a keeper, the process that runs one Postgres instance. Dayu starts it, and gives it ports and a volume, which holds the instance's
 * directory (`home`). The keeper follows the database's record in Nuwa. A standby that needs WAL which the primary has removed (the event
 * `logIsGone`) is copied again. The process ends if the record cannot be read, or if the guard dies: the watchdog process that kills Postgres when
 * the keeper exits.
 */

import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { messageOf } from '../../base/errors.ts';
import { reachableHost } from '../../base/reachable-host.ts';
import { KILL_AFTER_HEADER } from '../../dayu/contract.ts';
import { serveHealthCheck } from '../../keepers/client.ts';
import { type KeeperStart, keeperName } from '../../keepers/contract.ts';
import { currentServers, keepFollowing } from '../../nuwa/client.ts';
import type { FollowUpdate } from '../../nuwa/contract.ts';
import { runRole } from '../../roles/client.ts';
import type { RoleConfig, RunningRole } from '../../roles/config-contract.ts';
import { RdsError } from '../contract.ts';
import type { LogEvent } from '../core/log-reader.ts';
import { LONE_KEEPER_HANG_MS_MAX } from '../core/service.ts';
import { KEEPER_SERVICE } from '../keeper-contract.ts';
import { Keepers } from '../keepers.ts';
import { readKey } from '../passwords.ts';
import type { DatabasePrograms } from '../programs-contract.ts';
import { DatabaseRecords, parseRecord, recordPath } from '../records.ts';
import { zookeeperAddresses } from '../zookeeper.ts';
import type { KeeperContext } from './engine.ts';
import { createKeeperHandlers } from './handlers.ts';
import { openHome, writePrivateFile } from './home.ts';
import { Keeper } from './keeper.ts';
import { reportMetrics } from './report-metrics.ts';

const ZOOKEEPER_FILE = 'zookeeper.json';

export async function startKeeper(config: RoleConfig, start: KeeperStart & { programs: DatabasePrograms }): Promise<RunningRole> {
  const { name, id, env, programs, write, log } = start;
  const node = config.node!.id;
  return await runRole(
    config,
    { service: KEEPER_SERVICE, instance: keeperName(id, node), log },
    async ({ nuwa, kuafu, openPangu, addCleanup }) => {
      const database = await new DatabaseRecords(nuwa).get(name);
      if (database.id !== id) throw new RdsError('UnknownDatabase', `the database ${name} with the id ${id} was removed`);
      const home = await openHome(join(env.VOLUME_DATA!, id), await programs.runAs());
      const listen = new URL(config.listen).hostname;
      let onEvent = (_event: LogEvent): void => {};
      const context: KeeperContext = {
        ...{ home, node, programs, nuwa, log },
        output: { write, onEvent: (event) => onEvent(event) },
        host: { listen, reachable: reachableHost(listen) },
        ports: { postgres: Number(env.PORT_POSTGRES), patroni: Number(env.PORT_PATRONI), pool: Number(env.PORT_POOL) },
        key: await readKey(nuwa, id),
        tls: config.isSecure ? { files: config.rdsTls, caFile: config.caFile } : undefined,
        nuwaServers: () => currentServers(config.nuwa),
        async zookeeper() {
          const found = await zookeeperAddresses(
            kuafu,
            config.nuwa,
            JSON.parse(await readFile(home.at(ZOOKEEPER_FILE), 'utf8').catch(() => '{}')),
          );
          await writePrivateFile(home, ZOOKEEPER_FILE, JSON.stringify(found));
          return Object.values(found);
        },
      };
      const pangu = await openPangu();
      const keeper = new Keeper({ context, pangu, keepers: new Keepers({ nuwa, kuafu }) }, database);
      addCleanup(() => keeper.stop());
      // Postgres gets this signal too, and must not be restarted while the rest of this process stops.
      process.once('SIGTERM', () => void keeper.stop());
      const count = reportMetrics(keeper);
      onEvent = (event) => {
        count(event);
        if (event === 'logIsGone') keeper.running?.copyAgain();
      };

      const following = new AbortController();
      addCleanup(() => following.abort());
      const unfollowed = new Promise<string>((resolve) => {
        const onUpdate = (update: FollowUpdate): void => {
          const value = update.kind === 'snapshot' ? update.nodes[0]?.value : update.event.value;
          const now = value && parseRecord(value);
          keeper.follow(now?.id === id ? now : undefined);
        };
        const onError = (error: unknown): void => resolve(`the record can't be read: ${messageOf(error)}`);
        void keepFollowing(nuwa, recordPath(name), { withSelf: true, signal: following.signal, onUpdate, onError });
      });

      return {
        implementations: [createKeeperHandlers(keeper, context, pangu)],
        async begin() {
          await serveHealthCheck(env, (response) => {
            // Postgres can't start without its socket directory; a restarted keeper creates a new one.
            if (!existsSync(home.sockets)) response.statusCode = 500;
            else if (keeper.database.nodes.length === 1) response.setHeader(KILL_AFTER_HEADER, LONE_KEEPER_HANG_MS_MAX);
          });
          return { exitReason: Promise.race([unfollowed, home.lost.then(() => 'the guard of Postgres was killed')]) };
        },
      };
    },
  );
}
