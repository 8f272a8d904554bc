/**
 * Collects and formats the state of Nuwa's Raft group, for commands. Each server reports its own status; the leader's view fills the gaps.
 * `status.part` is set if a server does not fully participate in the group, for example while it is `waiting` for the others of a new group.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { hasCode, messageOf } from '../../services/base/errors.ts';
import type { KuafuClient, ServiceClient } from '../../services/kuafu/contract.ts';
import { NuwaError, nuwaService, type ServerStatus } from '../../services/nuwa/contract.ts';
import { colors as pc } from '../terminal/colors.ts';
import { renderTable, right } from '../terminal/table.ts';
import { formatBytes, formatCount, formatMs } from '../terminal/units.ts';

/** A healthy server answers within milliseconds, even without a leader. */
const STATUS_MS_MAX = 2_000;

export interface ServerAnswer {
  address: string;
  status?: ServerStatus;
  /** Why the server did not answer. */
  problem?: string;
  /** The server answered, but refused the caller. */
  refused?: true;
}

export interface ServerView {
  id: string;
  address: string;
  /** `silent`: does not answer. `outsider`: belongs to no group or to another group. `learner` and `outsider` override the Raft role. */
  state: ServerStatus['role'] | 'learner' | 'outsider' | 'silent';
  /** Log entries of the leader that this server has not applied; unknown without a leader. */
  lag?: number;
  status?: ServerStatus;
  problem?: string;
}

export interface GroupView {
  leader?: string;
  term: number;
  servers: ServerView[];
  /** Set when servers answer but refuse the caller, so the state of the group is unknown. */
  refusal?: string;
}

/** Asks all given addresses, then the members that these servers know and that have not answered yet. */
export async function askNuwaServers(kuafu: KuafuClient, addresses: readonly string[], timeoutMs = STATUS_MS_MAX): Promise<ServerAnswer[]> {
  const ask = async (address: string): Promise<ServerAnswer> => {
    try {
      return { address, status: await kuafu.service(nuwaService, address).status({}, { timeoutMs }) };
    } catch (error) {
      return { address, problem: messageOf(error), ...(hasCode(error, 'Unauthenticated', 'PermissionDenied') ? { refused: true } : {}) };
    }
  };
  const answers = await Promise.all(addresses.map(ask));
  const answered = new Set(answers.map(({ status }) => status?.id));
  const others = membersOf(answers).filter(({ id, address }) => !answered.has(id) && !addresses.includes(address));
  return [...answers, ...(await Promise.all(others.map(({ address }) => ask(address))))];
}

/** The status of the leader with the highest term; without a leader, of the server that is furthest ahead. */
function bestInformed(answers: readonly ServerAnswer[]): ServerStatus | undefined {
  const rank = ({ role, term, commitIndex }: ServerStatus): number[] => [role === 'leader' ? term : -1, term, commitIndex];
  return answers
    .flatMap(({ status }) => status ?? [])
    .sort((a, b) => compare(rank(b), rank(a)))
    .at(0);
}

const compare = (a: number[], b: number[]): number => a.map((each, i) => each - b[i]!).find((difference) => difference !== 0) ?? 0;

function membersOf(answers: readonly ServerAnswer[]): ServerStatus['members'] {
  return bestInformed(answers)?.members ?? [];
}

export function groupViewOf(answers: readonly ServerAnswer[]): GroupView {
  const best = bestInformed(answers);
  const leader = best?.role === 'leader' ? best : undefined;
  const members = membersOf(answers);
  const servers: ServerView[] = [];
  for (const { address, status } of answers) {
    if (!status || servers.some(({ id }) => id === status.id)) continue;
    const member = members.find(({ id }) => id === status.id);
    servers.push({
      id: status.id,
      address: member?.address ?? address,
      state: member ? (member.role === 'learner' ? 'learner' : status.role) : 'outsider',
      lag: leader && member ? Math.max(0, leader.lastIndex - status.appliedIndex) : undefined,
      status,
    });
  }
  for (const { id, address } of members) {
    if (servers.some((server) => server.id === id)) continue;
    const matchIndex = leader?.progress.find((each) => each.id === id)?.matchIndex;
    const problem = answers.find((answer) => answer.address === address)?.problem;
    const lag = leader && matchIndex !== undefined ? leader.lastIndex - matchIndex : undefined;
    servers.push({ id, address, state: 'silent', lag, problem });
  }
  // Without any answer the members are unknown, so list the addresses.
  if (!best) for (const { address, problem } of answers) servers.push({ id: address, address, state: 'silent', problem: problem ?? '' });
  servers.sort((a, b) => (a.id < b.id ? -1 : 1));
  const refusal = best ? undefined : answers.find(({ refused }) => refused)?.problem;
  return { leader: leader?.id, term: best?.term ?? 0, servers, refusal };
}

const COLUMNS = [
  'server',
  { title: 'role', coloured: true },
  right('term'),
  right('lag'),
  right('sessions'),
  right('watches'),
  right('nodes'),
  right('log'),
  right('up'),
  'address',
  'zookeeper',
] as const;

export function groupTable({ servers }: GroupView): string {
  const rows = servers.map(({ id, address, state, lag, status }) => [
    id,
    roleOf(state, status),
    status ? `${status.term}` : '-',
    lag === undefined ? '-' : formatCount(lag),
    ...(status
      ? [
          formatCount(status.sessions),
          formatCount(status.watches),
          formatCount(status.nodes),
          formatBytes(status.logBytes),
          formatMs(status.uptimeMs),
        ]
      : ['-', '-', '-', '-', '-']),
    address.replace('tcp://', ''),
    status?.zookeeper ?? '-',
  ]);
  return renderTable(COLUMNS, rows);
}

function roleOf(state: ServerView['state'], status: ServerStatus | undefined): string {
  if (state === 'silent') return pc.red('no answer');
  if (status && !status.writable) return pc.red(`${state}, cannot write`);
  if (status?.part) return status.part === 'waiting' ? pc.yellow('waiting') : pc.red(status.part);
  return state === 'leader' ? pc.green(state) : state === 'follower' || state === 'learner' ? state : pc.yellow(state);
}

export function viewAsJson({ leader, term, servers, refusal }: GroupView) {
  return {
    leader: leader ?? null,
    term,
    refusal,
    servers: servers.map(({ problem, ...server }) => ({ ...server, problem: problem || undefined })),
  };
}

/** Why the group cannot be used: no server answers, or they refuse the caller. */
export function unavailableReason({ servers, refusal }: GroupView): string | undefined {
  if (refusal !== undefined) return `this command is refused: ${refusal}`;
  if (servers.some(({ status }) => status)) return undefined;
  const reasons = new Set(servers.map(({ problem }) => problem?.replace(/^.*: (?=connect )/, '')).filter(Boolean));
  return `no server answers at ${servers.map(({ address }) => address).join(', ')}${reasons.size > 0 ? `: ${[...reasons].join('; ')}` : ''}`;
}

export function assertAnswered(view: GroupView): void {
  const reason = unavailableReason(view);
  if (reason !== undefined) throw new Error(reason);
}

export type NuwaServerClient = ServiceClient<typeof nuwaService>;

/** A group that has lost its leader elects a new one within seconds, if it can. */
const LEADER_MS_MAX = 10_000;
const LEADER_RETRY_MS = 200;

/** Runs `call` on the leader, and retries while the leader changes. Errors: those of `call`; no server answers; NotLeader after 10 s without one. */
export async function callNuwaLeader<T>(
  kuafu: KuafuClient,
  addresses: readonly string[],
  call: (leader: NuwaServerClient) => Promise<T>,
): Promise<T> {
  const untilMs = performance.now() + LEADER_MS_MAX;
  for (;;) {
    const view = groupViewOf(await askNuwaServers(kuafu, addresses));
    assertAnswered(view);
    const { leader, servers } = view;
    const found = servers.find(({ id }) => id === leader);
    try {
      if (!found) throw new NuwaError('NotLeader', 'the group has no leader');
      return await call(kuafu.service(nuwaService, found.address));
    } catch (error) {
      // The leader has just changed. All calls made here can safely be repeated.
      if (!hasCode(error, 'NotLeader', 'Unavailable', 'DeadlineExceeded') || performance.now() > untilMs) throw error;
      await delay(LEADER_RETRY_MS);
    }
  }
}

/** The server to take a snapshot from: an up-to-date follower, to spare the leader. */
export function snapshotSource(view: GroupView): ServerView {
  assertAnswered(view);
  const { leader, servers } = view;
  if (leader === undefined)
    throw new Error('the group has no leader, so it is unknown what is committed (see which servers answer with: feitian nuwa status)');
  const rank = ({ state, lag = 0 }: ServerView): number => lag + (state === 'leader' ? 1 : 0);
  const eligible = servers.filter(({ state, status }) => (state === 'leader' || state === 'follower') && status?.writable);
  return eligible.sort((a, b) => rank(a) - rank(b))[0]!;
}
