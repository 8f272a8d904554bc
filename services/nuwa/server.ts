import { implementCommandAudit } from '../audit/client.ts';
import { systemClock } from '../base/clock.ts';
import { createLogger, type Logger } from '../base/log.ts';
import { systemRandom } from '../base/random.ts';
import { implement, serve } from '../kuafu/server.ts';
import type { RoleConfig, RunningRole, StartRole } from '../roles/config-contract.ts';
import { correctAddress } from './background/correct-address.ts';
import { nuwaService } from './contract.ts';
import { MEMBER_TIMING, Member } from './core/member/member.ts';
import { LEASE_MS } from './core/member/settings.ts';
import type { GroupConfig } from './core/raft/types.ts';
import type { RingBounds } from './core/tree/event-ring.ts';
import { GroupBootstrapper } from './group/founding.ts';
import { Group } from './group/group.ts';
import { handOverLeadership } from './group/hand-over.ts';
import { untilRefused } from './group/participation.ts';
import { bootstrapGroup, campaignWhileLeaderless, untilSingleServerReady } from './group/start.ts';
import { openStorage } from './log/storage.ts';
import { AnswerThrottle } from './ops/answer-throttle.ts';
import type { NuwaContext } from './ops/context.ts';
import { createNuwaHandlers } from './ops/handlers.ts';
import { type PeerReceiver, peerHandlers } from './peer/handlers.ts';
import { nuwaPeerService } from './peer-contract.ts';
import { reportNuwa } from './report-metrics.ts';
import { Watchers } from './watchers.ts';
import { listenWithRetry, type RetryingListener } from './zookeeper/retrying-listener.ts';

export const start: StartRole = (config) => startNuwa(config);

/** Grace period for running calls at shutdown. Long polls are ended first, so the remaining calls are short. */
const CLOSE_GRACE_MS = 2_000;
/** Every watcher has a pending long poll, and there are many. The limits are high so that they never cause calls from peers to be refused. */
const LIMITS = { callsPerConnectionMax: 16_384, callsMax: 131_072 };
const SINGLE_SERVER_ID = 'nuwa-1';

/** `ring` limits the events that are kept for watchers that reconnect. */
export interface NuwaOptions {
  log?: Logger;
  /** Make a snapshot when the log exceeds this size. @default 32 MiB */
  logBytesMax?: number;
  ring?: RingBounds;
  /** Answer reads under a lease (core/raft/lease.ts); must be the same on every server of the group. @default the setting of the role, or false */
  leaseReads?: boolean;
  open?: typeof openStorage;
}

/**
 * Starts a Nuwa server: opens its files, serves clients and peers, joins its Raft group, and opens the ZooKeeper port if configured. A server that
 * lost its files has forgotten its votes and must not vote, but it looks like a new one. So an initial member whose files are new first sends the
 * others a `claim` that asks whether it may vote. The `founder` sends and answers these. A learner records its right to vote when the leader calls
 * `consent`. Watchers are woken when the server has long had no leader. The process ends if the group refuses this server.
 */
export async function startNuwa(
  config: Pick<RoleConfig, 'cluster' | 'dataDir' | 'listen' | 'nuwaServer' | 'guard' | 'audit' | 'identity'>,
  options: NuwaOptions = {},
): Promise<RunningRole & { address: string; group: Group }> {
  const { cluster, dataDir, listen, nuwaServer, guard = 'none', identity } = config;
  const id = nuwaServer?.id ?? SINGLE_SERVER_ID;
  const log = options.log ?? createLogger({ role: 'nuwa', cluster, server: id });
  const clock = systemClock;
  const { open = openStorage } = options;
  const storage = await open({ dir: dataDir, initialConfig: firstConfig(config, id), logBytesMax: options.logBytesMax }, log);
  const { state, events } = storage.takeLoaded();
  const member = new Member({
    id,
    boot: clock.nowMs(),
    stored: storage.stored,
    loaded: { state, events },
    random: systemRandom,
    ring: options.ring,
    ...((options.leaseReads ?? nuwaServer?.leaseReads) ? { timing: { ...MEMBER_TIMING, leaseMs: LEASE_MS } } : {}),
  });
  const group = new Group({ cluster, member, storage, clock, identity, log });
  const watchers = new Watchers();
  group.onEvents((events) => watchers.notify(events));
  group.onEventsMissed(() => watchers.wakeAll());
  group.onTick(() => {
    if (group.isCutOff) watchers.wakeAll();
  });
  group.leaving.addEventListener('abort', () => watchers.wakeAll());

  const stopping = new AbortController();
  const { snapshot } = storage.stored;
  const initialConfig = snapshot.index === 0 ? snapshot.config : { members: [] };
  const founder = new GroupBootstrapper({ cluster, id, initialConfig, birth: storage.birth, clock, identity, log });
  let zookeeperListener: RetryingListener | undefined;
  const answers = new AnswerThrottle();
  const nuwa: NuwaContext = { cluster, group, watchers, clock, founder, answers, zookeeper: () => zookeeperListener };
  if (nuwaServer?.announcesMembers) nuwa.announcedServers = () => group.config.members.map(({ address }) => address);
  const receiver: PeerReceiver = {
    cluster,
    id,
    leaving: group.leaving,
    receive: group.receive.bind(group),
    claim: founder.answer.bind(founder),
    consent: () => storage.birth.becomeVoter(),
  };
  const implementations = [implement(nuwaService, createNuwaHandlers(nuwa)), implement(nuwaPeerService, peerHandlers(receiver))];
  if (config.audit) implementations.push(implementCommandAudit(config.audit));
  const server = await serve({ address: listen, implementations, guard, cluster, limits: LIMITS, log }).catch(async (error: unknown) => {
    await storage.close();
    throw error;
  });

  const reporter = reportNuwa({ group, watchers, storage });
  const abortStart = async (error: unknown): Promise<never> => {
    stopping.abort();
    reporter.stop();
    await group.stop();
    await server.close({ graceMs: 0 });
    await storage.close();
    throw error;
  };
  const joinGroup = (): void => {
    group.start(server.address);
    campaignWhileLeaderless(group);
  };
  if (storage.birth.mayVote || initialConfig.members.length === 0) joinGroup();
  else await bootstrapGroup(founder, group, joinGroup, stopping.signal).catch(abortStart);
  await untilSingleServerReady(group);
  if (nuwaServer?.zookeeper !== undefined)
    zookeeperListener = await listenWithRetry({ group, listen: nuwaServer.zookeeper, clock, log }).catch(abortStart);
  const addressCorrection = correctAddress({ group, address: server.address, clock, identity, log, signal: stopping.signal });
  log.info({ address: server.address, index: group.state.index, members: group.config.members.length }, 'nuwa.started');

  const stop = async (): Promise<void> => {
    await handOverLeadership(group, clock, log);
    stopping.abort();
    reporter.stop();
    watchers.close();
    await zookeeperListener?.close();
    await addressCorrection;
    // In a larger group, clients repeat pending requests on other servers. A single server finishes them first, because nobody else can.
    if (!group.alone) await group.stop();
    await server.close({ graceMs: CLOSE_GRACE_MS });
    await group.stop();
    await storage.close();
    log.info({ revision: group.state.revision }, 'nuwa.stopped');
  };
  let stopped: Promise<void> | undefined;
  return { address: server.address, group, exitReason: untilRefused(group.leaving), stop: () => (stopped ??= stop()) };
}

/** The members that a server assumes when it starts without files. */
function firstConfig({ listen, nuwaServer }: Pick<RoleConfig, 'listen' | 'nuwaServer'>, id: string): GroupConfig {
  const members = nuwaServer?.members ?? [{ id, address: listen }];
  return { members: members.map(({ id, address }) => ({ id, address, role: 'voter' as const })).sort((a, b) => (a.id < b.id ? -1 : 1)) };
}
