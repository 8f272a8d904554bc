import { hostname } from 'node:os';
import type { ListenerShared } from './listener.ts';

/** Answers one of ZooKeeper's four-letter words, an admin command that a client sends instead of a connect request. Undefined for an unknown word. */
export function answerFourLetterWord(word: string, shared: ListenerShared): string | undefined {
  switch (word) {
    case 'ruok':
      return shared.group.writable ? 'imok' : 'This server cannot write its files.\n';
    case 'isro':
      return 'rw';
    case 'stat':
      return `${version()}${clients(shared)}\n${serverStats(shared)}`;
    case 'srvr':
      return `${version()}${serverStats(shared)}`;
    case 'envi':
      return `Environment:\nzookeeper.version=${VERSION}, built on Nuwa\nhost.name=${hostname()}\nos.name=${process.platform}\n`;
    case 'cons':
      return clients(shared);
    case 'mntr':
      return monitor(shared);
    default:
      return undefined;
  }
}

/** The reported ZooKeeper version. Clients check its first two numbers. */
const VERSION = '3.8.0-feitian';

function version(): string {
  return `Zookeeper version: ${VERSION}, built on Nuwa\n`;
}

function clients({ connections }: ListenerShared): string {
  const lines = [...connections].map(
    ({ peer, outstanding, received, sent }) => ` /${peer}[1](queued=${outstanding},recved=${received},sent=${sent})\n`,
  );
  return `Clients:\n${lines.join('')}`;
}

function serverStats(shared: ListenerShared): string {
  const { latency, group } = shared;
  const { state } = group;
  return [
    `Latency min/avg/max: ${wholeMs(latency.minMs)}/${latency.meanMs.toFixed(4)}/${wholeMs(latency.maxMs)}`,
    `Received: ${shared.received}`,
    `Sent: ${shared.sent}`,
    `Connections: ${shared.connections.size}`,
    `Outstanding: ${outstanding(shared)}`,
    `Zxid: 0x${state.revision.toString(16)}`,
    `Mode: ${modeOf(shared)}`,
    `Node count: ${state.nodes + 1}`,
    '',
  ].join('\n');
}

function monitor(shared: ListenerShared): string {
  const { group, watches, connections, latency, flow } = shared;
  const { state } = group;
  let ephemerals = 0;
  for (const session of state.sessions.values()) ephemerals += session.ephemerals.size;
  const values: Record<string, string | number> = {
    zk_version: VERSION,
    zk_server_state: modeOf(shared),
    zk_avg_latency: latency.meanMs.toFixed(4),
    zk_max_latency: wholeMs(latency.maxMs),
    zk_min_latency: wholeMs(latency.minMs),
    zk_packets_received: shared.received,
    zk_packets_sent: shared.sent,
    zk_num_alive_connections: connections.size,
    zk_outstanding_requests: outstanding(shared),
    zk_znode_count: state.nodes + 1,
    zk_watch_count: watches.size,
    zk_ephemerals_count: ephemerals,
    zk_global_sessions: state.sessions.size,
    zk_held_request_bytes: flow.heldBytes,
    zk_unread_answer_bytes: flow.unreadBytes,
    zk_uptime: Math.round(performance.now()),
  };
  return Object.entries(values)
    .map(([name, value]) => `${name}\t${value}\n`)
    .join('');
}

function modeOf({ group }: ListenerShared): string {
  const { role, config } = group.status();
  if (config.members.length === 1) return 'standalone';
  return role === 'leader' ? 'leader' : 'follower';
}

function outstanding({ connections }: ListenerShared): number {
  let count = 0;
  for (const connection of connections) count += connection.outstanding;
  return count;
}

function wholeMs(ms: number): number {
  return Math.round(ms);
}
