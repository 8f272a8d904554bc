import { createServer } from 'node:net';
import type { Logger } from '../../base/log.ts';
import type { NuwaGroup } from '../group/port.ts';
import { TimeSlicer } from '../time-slicer.ts';
import { Connection } from './connection.ts';
import { type FlowBounds, FlowControl } from './flow.ts';
import { Latency } from './latency.ts';
import { ServerWatches, type WatchBounds } from './watches.ts';

/** State shared by all ZooKeeper connections of a server. */
export interface ListenerShared {
  readonly group: NuwaGroup;
  readonly log: Logger;
  readonly watches: ServerWatches;
  readonly connections: ReadonlySet<Connection>;
  /** Reads are answered from the local state, which may be outdated, as in ZooKeeper. */
  readonly localReads: boolean;
  /** Limits for the session timeout that clients may request. */
  readonly ttlMs: { readonly min: number; readonly max: number };
  readonly flow: FlowControl;
  readonly timeSlicer: TimeSlicer;
  readonly latency: Latency;
  received: number;
  sent: number;
  opened(connection: Connection): void;
  closed(connection: Connection, why: string): void;
}

export interface ListenerOptions {
  group: NuwaGroup;
  /** `host:port`; port 0 picks a free one. */
  listen: string;
  log: Logger;
  /** @default linearizable */
  reads?: 'linearizable' | 'local';
  /** The connection limit; further connections are closed at once. @default 20_000 */
  connectionsMax?: number;
  /** @default FLOW_BOUNDS */
  flow?: Partial<FlowBounds>;
  /** @default WATCH_BOUNDS */
  watches?: Partial<WatchBounds>;
}

export interface ZookeeperListener {
  readonly address: string;
  watches(): number;
  close(): Promise<void>;
}

const CONNECTIONS_MAX = 20_000;
const TTL_MS = { min: 1_000, max: 120_000 };
/** A client must send its first packet within this time. */
const GREETING_MS_MAX = 10_000;
const CHECK_INTERVAL_MS = 500;
/** A server without a leader for this long cannot renew sessions, so it disconnects its clients, which then move to other servers. */
const LEADERLESS_MS_MAX = 2_000;

/** Serves the ZooKeeper protocol on a TCP port, backed by the tree of this server's Raft group. @returns its address, and a function that stops it */
export async function startZookeeperListener(options: ListenerOptions): Promise<ZookeeperListener> {
  const { group, listen, log, reads = 'linearizable', connectionsMax = CONNECTIONS_MAX } = options;
  const connections = new Set<Connection>();
  const sessions = new Map<string, Connection>();
  const shared: ListenerShared = {
    group,
    log,
    watches: new ServerWatches(options.watches),
    connections,
    localReads: reads === 'local',
    ttlMs: TTL_MS,
    flow: new FlowControl(options.flow),
    timeSlicer: new TimeSlicer(),
    latency: new Latency(),
    received: 0,
    sent: 0,
    opened(connection) {
      // The client reconnected before its old connection was found broken.
      sessions.get(connection.session)?.close('its session moved to another connection');
      sessions.set(connection.session, connection);
    },
    closed(connection, why) {
      connections.delete(connection);
      if (sessions.get(connection.session) === connection) sessions.delete(connection.session);
      log.debug({ peer: connection.peer, why }, 'nuwa.zookeeper.closed');
    },
  };

  const server = createServer({ noDelay: true }, (socket) => {
    if (connections.size >= connectionsMax) return void socket.destroy();
    const connection = new Connection(socket, shared);
    connections.add(connection);
    setTimeout(() => {
      if (connection.awaitsHandshake) connection.close('it did not send its first packet in time');
    }, GREETING_MS_MAX).unref();
  });
  await new Promise<void>((resolve, reject) => {
    const { host, port } = parseListen(listen);
    server.once('error', reject);
    server.listen({ host, port, backlog: 4_096 }, () => {
      server.off('error', reject);
      resolve();
    });
  });
  server.on('error', (error) => log.error({ err: error }, 'nuwa.zookeeper.listen-failed'));

  const closeAll = (why: string): void => {
    for (const connection of [...connections]) connection.close(why);
  };
  const offEvents = group.onEvents((events) => shared.watches.notify(events, group.state));
  const offMissed = group.onEventsMissed(() => closeAll('this server missed changes'));
  let leaderlessSinceMs: number | undefined;
  const checkTimer = setInterval(() => {
    const nowMs = performance.now();
    for (const connection of [...connections]) connection.check(nowMs);
    const leaderless = !group.writable || group.status().leader === undefined;
    leaderlessSinceMs = leaderless ? (leaderlessSinceMs ?? nowMs) : undefined;
    if (leaderlessSinceMs !== undefined && nowMs - leaderlessSinceMs > LEADERLESS_MS_MAX) closeAll('this server has no leader');
  }, CHECK_INTERVAL_MS);
  checkTimer.unref();

  const address = server.address() as { address: string; port: number };
  log.info({ address: `${address.address}:${address.port}`, reads }, 'nuwa.zookeeper.serving');
  return {
    address: `${address.address}:${address.port}`,
    watches: () => shared.watches.size,
    close: async () => {
      clearInterval(checkTimer);
      offEvents();
      offMissed();
      const closed = new Promise<void>((resolve) => server.close(() => resolve()));
      closeAll('the server is stopping');
      await closed;
    },
  };
}

export function parseListen(listen: string): { host: string; port: number } {
  const at = listen.lastIndexOf(':');
  const port = Number(listen.slice(at + 1));
  if (at < 1 || !Number.isInteger(port) || port < 0 || port > 65_535) throw new Error(`${listen} is not host:port`);
  return { host: listen.slice(0, at).replace(/^\[|\]$/g, ''), port };
}
