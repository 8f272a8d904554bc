/**
 * Decides which server gets new connections, which servers lose theirs, and when each is checked.
 *
 * A busy server and a frozen one look alike, so silence is handled in steps: first new connections go elsewhere, which costs nothing, and only much
 * later are open ones cut. Time is counted in ticks of the balancer's own timer, so that a stall of the balancer is not held against the servers.
 */
import type { Health, Policy } from '../contract.ts';

export const TICK_MS = 1_000;
export const TICKS = {
  /** After this much silence, new connections prefer another server. */
  suspect: 3,
  /** After this much, open connections are cut if another server can take them. */
  replace: 10,
  /** After this much, they are cut in any case, so that clients get an error and do not hang. */
  giveUp: 30,
  /** The interval between the checks of a server in use, and of one that is not. */
  check: 2,
  checkSpare: 30,
} as const;

export interface ServerState {
  /** The last answer. */
  health?: Health | undefined;
  /** Ticks since the start of the first check that has had no answer; 0 if there is none. */
  silentTicks: number;
}

const isUp = ({ health, silentTicks }: ServerState): boolean => health?.kind === 'up' && silentTicks < TICKS.giveUp;
const isResponsive = (server: ServerState | undefined): boolean =>
  server !== undefined && isUp(server) && server.silentTicks < TICKS.suspect;
/** A first answer is worth one tick of waiting. Otherwise the fastest server would win, and not the right one. */
const isAwaited = ({ health, silentTicks }: ServerState): boolean => health === undefined && silentTicks === 0;
export const timelineOf = ({ health }: ServerState): number => (health?.kind === 'up' ? (health.timeline ?? 0) : 0);

/** @param servers in order of preference */
export function chooseTarget<Server extends ServerState>(policy: Policy, servers: readonly Server[], current?: Server): Server | undefined {
  const up = servers.filter(isUp).sort((a, b) => Number(b === current) - Number(a === current));
  if (!current && policy === 'primary' && servers.some(isAwaited)) return undefined;
  if (policy === 'primary') {
    const latest = up.filter((server) => up.every((other) => timelineOf(other) <= timelineOf(server)));
    return latest.find(isResponsive) ?? latest[0];
  }
  const first = servers.find((server) => isResponsive(server) || (!current && isAwaited(server)));
  return first && isAwaited(first) ? undefined : (first ?? up[0]);
}

export function reasonToCut(policy: Policy, server: ServerState, target: ServerState | undefined): 'demoted' | 'silent' | undefined {
  if (server === target) return undefined;
  if (policy === 'primary' && (target || server.health?.kind === 'standby')) return 'demoted';
  return server.silentTicks >= (isResponsive(target) ? TICKS.replace : TICKS.giveUp) ? 'silent' : undefined;
}

/** Standbys count as in use, because a primary that was replaced may not know it. */
export function checkIntervalTicks(policy: Policy, isInUse: boolean, target: ServerState | undefined): number {
  if (!isResponsive(target)) return 1;
  return isInUse || policy === 'primary' ? TICKS.check : TICKS.checkSpare;
}
