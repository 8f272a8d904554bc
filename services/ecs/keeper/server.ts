/** Entry point of a keeper, the process that Dayu starts to run one guest. */
import { createServer } from 'node:http';
import { systemClock } from '../../base/clock.ts';
import { messageOf } from '../../base/errors.ts';
import { listenAt } from '../../base/listen-at.ts';
import type { Logger } from '../../base/log.ts';
import { startLoop } from '../../base/loop.ts';
import { keepFollowing } from '../../nuwa/client.ts';
import type { Followed } from '../../nuwa/contract.ts';
import { createPangu } from '../../pangu/client.ts';
import { runRole } from '../../roles/client.ts';
import type { RoleConfig, RunningRole } from '../../roles/config-contract.ts';
import { type BridgeEntry, followBridges, hostIdentity } from '../bridge/registry.ts';
import { EcsError, GUEST_RECORDS_PATH, type Guest, type GuestRef } from '../contract.ts';
import { KEEPER_SERVICE, keeperName } from '../keeper-contract.ts';
import { Guests, parseGuest } from '../records.ts';
import { clusterHosts } from './cluster-hosts.ts';
import { GuestConsole } from './console.ts';
import { keeperCalls } from './handlers.ts';
import { Keeper } from './keeper.ts';
import { reportMetrics } from './report-metrics.ts';

export interface KeeperStart extends GuestRef {
  /** The environment variables set by Dayu. */
  env: NodeJS.ProcessEnv;
  /** Logs a console line. Must not block on the disk. */
  write(line: string): void;
  log: Logger;
}

const HOSTS_EVERY_MS = 60_000;

export async function startKeeper(config: RoleConfig, { name, id, env, write, log }: KeeperStart): Promise<RunningRole> {
  const node = config.node!.id;
  return await runRole(config, { service: KEEPER_SERVICE, instance: keeperName(id, node), log }, async ({ nuwa, kuafu, closing }) => {
    const [record, hosts] = await Promise.all([new Guests(nuwa).get(name), clusterHosts(nuwa, config.nuwa)]);
    if (record.id !== id) throw new EcsError('UnknownMachine', `the guest ${name} with the id ${id} was removed`);
    const console = new GuestConsole(write);
    const connect = () => createPangu({ cluster: config.cluster, kuafu, nuwa, node, log });
    const host = new URL(config.listen).hostname;
    const keeper: Keeper = new Keeper({ nuwa, kuafu, node, host, console, connect, log, ...reportMetrics(name, () => keeper) }, record);

    const stopping = new AbortController();
    const { signal } = stopping;
    closing(() => stopping.abort());
    const records = new Map<string, Guest>();
    const take = (update: Followed): void => {
      if (update.kind === 'snapshot') records.clear();
      for (const { path, value } of update.kind === 'snapshot' ? update.nodes : [update.event]) {
        if (value) records.set(path, parseGuest(value));
        else records.delete(path);
      }
      keeper.follow({ all: [...records.values()] });
    };
    const { ended } = await keepFollowing(nuwa, GUEST_RECORDS_PATH, { signal, log, take });
    keeper.follow({ hosts });
    const computer = await hostIdentity();
    const takeBridges = (bridges: readonly BridgeEntry[]): void =>
      keeper.follow({ bridge: bridges.find((each) => each.computer === computer)?.sandbox ?? null });
    await followBridges(nuwa, { signal, log, take: takeBridges });
    const round = async (): Promise<void> => keeper.follow({ hosts: await clusterHosts(nuwa, config.nuwa) });
    startLoop({ name: 'hosts', intervalMs: HOSTS_EVERY_MS, signal, clock: systemClock, log, round });

    return {
      implementations: [keeperCalls(keeper, console)],
      async begin() {
        const keeperLoop = keeper.keep();
        // Runs first on shutdown, so that the guest is not considered lost while it shuts down.
        closing(() => {
          keeper.stop();
          return keeperLoop;
        });
        // Health endpoint: Dayu's agent kills a keeper that does not answer here.
        await listenAt(
          createServer((_request, response) => response.end()),
          `127.0.0.1:${env.PORT_KEEPER}`,
        );
        const over = new Promise<string>((resolve) => {
          keeperLoop.catch((error) => resolve(messageOf(error)));
          void ended.then(() => signal.aborted || resolve('the records of guests cannot be followed'));
        });
        return { over };
      },
    };
  });
}
