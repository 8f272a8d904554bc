/** Checks of the Nuwa group for a rolling upgrade, which must keep a quorum at all times. */
import { setTimeout as delay } from 'node:timers/promises';
import { openIdentity } from '../../services/zhongkui/client.ts';
import { askNuwaServers, type GroupView, groupViewOf } from '../connect/nuwa-group.ts';
import { asAddress, withDirectRpc } from '../connect/nuwa-servers.ts';
import type { ClusterLayout } from '../directory/layout.ts';
import { useCommandTls } from '../security/command-tls.ts';
import { type NuwaServer, readNuwaServers } from './nuwa-servers.ts';
import type { StartContext } from './start-context.ts';

type Group = Pick<StartContext, 'tls'> & { layout: Pick<ClusterLayout, 'nuwaFile' | 'adminKey'> };

/** A server counts as caught up if it lags by at most this many log entries. It is always a little behind while clients write. */
const LAG_MAX = 100;
const REJOIN_MS_MAX = 60_000;
const POLL_MS = 50;

/** Orders the servers for replacement with the leader last: each leader change delays clients, so there should be only one. */
export async function leaderLast(group: Group, servers: readonly NuwaServer[]): Promise<NuwaServer[]> {
  const { leader } = await withGroup(group, (readGroup) => readGroup());
  return [...servers].sort((a, b) => Number(a.id === leader) - Number(b.id === leader));
}

/** Resolves when the server has rejoined the group and caught up. */
export async function untilRejoined(group: Group, id: string): Promise<void> {
  await withGroup(group, async (readGroup) => {
    for (const untilMs = performance.now() + REJOIN_MS_MAX; !hasRejoined(await readGroup(), id); await delay(POLL_MS))
      if (performance.now() > untilMs) throw new Error(`is not back in its group after ${REJOIN_MS_MAX / 1_000} s`);
  });
}

const hasRejoined = ({ servers }: GroupView, id: string): boolean =>
  servers.some(
    ({ id: each, state, lag }) => each === id && (state === 'leader' || state === 'follower') && lag !== undefined && lag <= LAG_MAX,
  );

async function withGroup<T>({ layout, tls }: Group, use: (readGroup: () => Promise<GroupView>) => Promise<T>): Promise<T> {
  const servers = (await readNuwaServers(layout.nuwaFile)) ?? [];
  const addresses = servers.map(({ port }) => asAddress(`127.0.0.1:${port}`, tls ? 'tls' : 'tcp'));
  if (tls) await useCommandTls({ tls });
  const identity = await openIdentity(layout.adminKey, { watch: false });
  return await withDirectRpc(identity, (kuafu) => use(async () => groupViewOf(await askNuwaServers(kuafu, addresses))));
}
