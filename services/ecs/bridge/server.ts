/** The role `ecs-bridge`: connects this host's bridge of the guest network to the others. On a failure, the process exits. */
import { lookup } from 'node:dns/promises';
import { systemClock } from '../../base/clock.ts';
import { ignoreCodes, messageOf } from '../../base/errors.ts';
import { createLogger } from '../../base/log.ts';
import { startLoop } from '../../base/loop.ts';
import { childrenOf } from '../../dayu/client.ts';
import type { NuwaClient } from '../../nuwa/contract.ts';
import { runRole } from '../../roles/client.ts';
import type { StartRole } from '../../roles/config-contract.ts';
import { BRIDGES_PATH } from '../contract.ts';
import { freeBridgeAddress } from '../core/addresses.ts';
import { Bridge, hasRoute } from './bridge.ts';
import { BRIDGE_SERVICE, type BridgeEntry, followBridges, hostIdentity } from './registry.ts';

const ROUTE_CHECK_MS = 5_000;

export const start: StartRole = async (config) => {
  const log = createLogger({ role: BRIDGE_SERVICE });
  const { address: hostIp } = await lookup(new URL(config.listen).hostname, { family: 4 });
  if (hostIp === '0.0.0.0') throw new Error(`${BRIDGE_SERVICE} needs --listen with the address at which other hosts reach this one`);
  return await runRole(config, { service: BRIDGE_SERVICE, instance: hostIp, log }, async ({ nuwa, addCleanup }) => {
    const bridge = await Bridge.open(await reserveBridgeAddress(nuwa, hostIp), hostIp);
    addCleanup(() => bridge.close());
    const stopping = new AbortController();
    addCleanup(() => stopping.abort());
    const { signal } = stopping;
    let fail: (why: string) => void;
    const exitReason = new Promise<string>((resolve) => {
      fail = (why) => signal.aborted || resolve(why);
    });
    let connected: Promise<unknown> = Promise.resolve();
    const connectToPeers = (bridges: readonly BridgeEntry[]): void => {
      const peerIps = bridges.map((each) => each.host).filter((each) => each !== hostIp);
      connected = connected.then(() => bridge.connect(peerIps)).catch((error) => fail(messageOf(error)));
    };
    const { ended } = await followBridges(nuwa, { signal, log, take: connectToPeers });
    void ended.then(() => fail('the other bridges cannot be followed'));
    void bridge.sandbox.ended.then(() => fail('the namespaces of the bridge have ended'));
    const checkRoute = async (): Promise<void> => {
      if (!(await hasRoute())) fail('the device or the route of the bridge was removed');
    };
    startLoop({ name: 'bridge.look', intervalMs: ROUTE_CHECK_MS, signal, clock: systemClock, log, round: checkRoute });
    return {
      implementations: [],
      // `computer` identifies the kernel and namespaces of this process, so that a guest's keeper can find the bridge on its own host.
      registration: { attributes: { computer: await hostIdentity(), sandbox: bridge.sandbox.pid } },
      begin: () => ({ exitReason }),
    };
  });
};

/** Returns the host's address in the guest network. It is reserved in Nuwa permanently, so that connections survive a restart of the bridge. */
async function reserveBridgeAddress(nuwa: NuwaClient, hostIp: string): Promise<string> {
  for (;;) {
    const taken = await childrenOf(nuwa, BRIDGES_PATH);
    const hosts = new Map(taken.map(({ path, value }) => [path.slice(BRIDGES_PATH.length + 1), Buffer.from(value).toString()]));
    for (const [address, each] of hosts) if (each === hostIp) return address;
    await nuwa
      .create(`${BRIDGES_PATH}/${freeBridgeAddress(hosts)}`, Buffer.from(hostIp), { parents: true })
      .catch(ignoreCodes('NodeExists'));
  }
}
