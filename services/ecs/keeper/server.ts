/**
 * Entry point of a keeper, the process that Dayu starts to run one guest. Passes the keeper each change of the guests' records, of the cluster's
 * hosts, and of this host's network bridge. That is the bridge whose `computer` is this host's identity; the keeper gets the pid of the init process
 * of its namespaces (`sandbox`). If the keeper's loop fails or the records can't be followed, this process ends.
 */
import { systemClock } from '../../base/clock.ts';
import { messageOf } from '../../base/errors.ts';
import { startLoop } from '../../base/loop.ts';
import { serveHealthCheck } from '../../keepers/client.ts';
import { type KeeperStart, keeperName } from '../../keepers/contract.ts';
import { keepFollowing } from '../../nuwa/client.ts';
import type { FollowUpdate } from '../../nuwa/contract.ts';
import { createPangu } from '../../pangu/client.ts';
import { runRole } from '../../roles/client.ts';
import type { RoleConfig, RunningRole } from '../../roles/config-contract.ts';
import { type BridgeEntry, followBridges, hostIdentity } from '../bridge/registry.ts';
import { EcsError, GUEST_RECORDS_PATH, type Guest } from '../contract.ts';
import { KEEPER_SERVICE } from '../keeper-contract.ts';
import { Guests, parseGuest } from '../records.ts';
import { clusterHosts } from './cluster-hosts.ts';
import { GuestConsole } from './console.ts';
import { createKeeperHandlers } from './handlers.ts';
import { Keeper } from './keeper.ts';
import { reportMetrics } from './report-metrics.ts';

const HOSTS_EVERY_MS = 60_000;

export async function startKeeper(config: RoleConfig, { name, id, env, write, log }: KeeperStart): Promise<RunningRole> {
  const node = config.node!.id;
  return await runRole(config, { service: KEEPER_SERVICE, instance: keeperName(id, node), log }, async ({ nuwa, kuafu, addCleanup }) => {
    const [record, hosts] = await Promise.all([new Guests(nuwa).get(name), clusterHosts(nuwa, config.nuwa)]);
    if (record.id !== id) throw new EcsError('UnknownMachine', `the guest ${name} with the id ${id} was removed`);
    const console = new GuestConsole(write);
    const connect = () => createPangu({ cluster: config.cluster, kuafu, nuwa, node, log });
    const host = new URL(config.listen).hostname;
    const keeper: Keeper = new Keeper({ nuwa, kuafu, node, host, console, connect, log, ...reportMetrics(name, () => keeper) }, record);

    const stopping = new AbortController();
    const { signal } = stopping;
    addCleanup(() => stopping.abort());
    const records = new Map<string, Guest>();
    const onUpdate = (update: FollowUpdate): void => {
      if (update.kind === 'snapshot') records.clear();
      for (const { path, value } of update.kind === 'snapshot' ? update.nodes : [update.event]) {
        if (value) records.set(path, parseGuest(value));
        else records.delete(path);
      }
      keeper.follow({ all: [...records.values()] });
    };
    const { ended } = await keepFollowing(nuwa, GUEST_RECORDS_PATH, { signal, log, onUpdate });
    keeper.follow({ hosts });
    const computer = await hostIdentity();
    const takeBridges = (bridges: readonly BridgeEntry[]): void =>
      keeper.follow({ bridge: bridges.find((each) => each.computer === computer)?.sandbox ?? null });
    await followBridges(nuwa, { signal, log, take: takeBridges });
    const round = async (): Promise<void> => keeper.follow({ hosts: await clusterHosts(nuwa, config.nuwa) });
    startLoop({ name: 'hosts', intervalMs: HOSTS_EVERY_MS, signal, clock: systemClock, log, round });

    return {
      implementations: [createKeeperHandlers(keeper, console)],
      async begin() {
        const keeperLoop = keeper.keep();
        // Runs first on shutdown, so that the guest is not considered lost while it shuts down.
        addCleanup(() => {
          keeper.stop();
          return keeperLoop;
        });
        await serveHealthCheck(env);
        const exitReason = new Promise<string>((resolve) => {
          keeperLoop.catch((error) => resolve(messageOf(error)));
          void ended.then(() => signal.aborted || resolve('the records of guests cannot be followed'));
        });
        return { exitReason };
      },
    };
  });
}
