/** Closes addresses to a range of sandbox users. */
import { lookup } from 'node:dns/promises';
import { networkInterfaces } from 'node:os';
import { systemClock } from '../base/clock.ts';
import { messageOf } from '../base/errors.ts';
import type { Logger } from '../base/log.ts';
import { startLoop } from '../base/loop.ts';
import { type IdRange, NO_FIREWALL } from './contract.ts';
import { type FirewallRules, THIS_HOST, userChains } from './core/firewall-rules.ts';
import { REFRESH_MS, removeTables, writeTable } from './nftables.ts';

export interface UserFirewall {
  /** Leaves the rules in place, for programs that outlive this process. */
  detach(): Promise<void>;
  remove(): Promise<void>;
}

export interface UserFirewallOptions extends FirewallRules {
  /** Tubo's data directory. */
  directory: string;
  /** Ids that the caller has claimed. */
  users: IdRange;
  log: Logger;
}

/** Resolves when the rules are in force. @returns undefined if nothing is to be closed */
export async function openUserFirewall({ directory, users, log, ...rules }: UserFirewallOptions): Promise<UserFirewall | undefined> {
  const key = `${users.first}`;
  const { closed, closedNetworks = [] } = rules;
  if (closed.length === 0 && closedNetworks.length === 0) return void (await removeTables({ key }));
  // A name may resolve to only some of its addresses at a time, so those seen earlier stay closed.
  const known = new Map<string, Set<string>>();
  const write = async (): Promise<void> => {
    for (const { host } of closed) {
      const found = await addressesOf(host).catch((error) => (known.has(host) ? [] : Promise.reject(error)));
      known.set(host, new Set([...(known.get(host) ?? []), ...found]));
    }
    const resolved = closed.flatMap(({ host, ports }) => [...known.get(host)!].map((address) => ({ host: address, ports })));
    await writeTable(directory, key, userChains(users, { ...rules, closed: resolved }));
  };
  await write().catch((cause) => {
    const advice = `To run without it, use --closed-addresses ${NO_FIREWALL}`;
    throw new Error(`the sandbox's firewall could not be set up: ${messageOf(cause)}. ${advice}`, { cause });
  });
  await removeTables({ key, except: directory });
  const refreshing = startLoop({ name: 'firewall.refresh', intervalMs: REFRESH_MS, clock: systemClock, log, round: write });
  return { detach: () => refreshing.stop(), remove: () => refreshing.stop().then(() => removeTables({ key })) };
}

/** A server of this host may listen at all its addresses, so any one of them stands for all. */
async function addressesOf(host: string): Promise<string[]> {
  if (host === THIS_HOST || host.includes('/')) return [host];
  const own = ['0.0.0.0', '::', ...Object.values(networkInterfaces()).flatMap((each = []) => each.map(({ address }) => address))];
  return (await lookup(host, { all: true })).map(({ address }) =>
    own.includes(address) || address.startsWith('127.') ? THIS_HOST : address,
  );
}
