/** Decides when Dayu's master starts a rollout to bring a service back to its desired number of instances, and what that rollout deploys. */
import type { Application, Desired, RolloutDocument } from '../contract.ts';
import { AUTOMATIC_USER } from './automatic-rollouts.ts';
import { wantedInstances } from './instances.ts';

/** The master's last attempt to replace the missing instances of an application. */
export interface Attempt {
  /** Comma-separated ids of the nodes that were up. */
  nodes: string;
  atMs: number;
  /** Number of consecutive attempts. */
  count: number;
}

/** A node counts as lost after this time, so that a brief outage does not move its instances. */
export const LOST_MS = 3_000;
/** Backoff between attempts, because each attempt locks the application against its owner's rollouts. */
const RETRY = { firstMs: 5_000, maxMs: 5 * 60_000 };

/**
 * The version and configuration of the instances to start. Undefined if none are missing or an operator has to decide, as for an application that is
 * `held` after a restore. `lost`: nodes that are down or have lost their disk.
 */
export function releaseToStart(application: Application, lost: ReadonlySet<string>): Desired | undefined {
  const { placements, releases, scale, desired, stopped, held } = application;
  if (!desired || stopped || held) return undefined;
  const chosen = chooseRelease(application, desired, lost);
  const release = releases.find(({ version }) => version === chosen?.version);
  const wanted = release && wantedInstances(release.descriptor, scale);
  if (!wanted) return undefined;
  const placed = (role: string): number => placements.reduce((sum, { instances }) => sum + (instances ? (instances[role] ?? 0) : 1), 0);
  const lacksInstances = Object.entries(wanted).some(([role, count]) => placed(role) < count);
  return lacksInstances || placements.some(({ node }) => lost.has(node)) ? chosen : undefined;
}

function chooseRelease({ placements, rollout }: Application, desired: Desired, lost: ReadonlySet<string>): Desired | undefined {
  const runs = (release: Desired) => (placement: Desired) =>
    placement.version === release.version && placement.configuration === release.configuration;
  const live = placements.filter(({ node }) => !lost.has(node));
  const [first] = placements;
  // A failed rollout can leave an unproven version (`settled` is false) on a lost node, where it could not be rolled back.
  const isTrusted = placements.every(({ settled }) => settled !== false) && (live.length > 0 || rollout?.state !== 'failed');
  if (first && isTrusted && placements.every(runs(first))) return { version: first.version, configuration: first.configuration };
  return live.every(runs(desired)) ? desired : undefined;
}

/** An attempt is repeated after a backoff, or at once when nodes join or leave. */
export function isAttemptDue({ rollout }: Application, last: Attempt | undefined, now: Omit<Attempt, 'count'>): boolean {
  if (!last || last.nodes !== now.nodes) return true;
  const pauseMs = Math.min(RETRY.firstMs * 2 ** (last.count - 1), RETRY.maxMs);
  return now.atMs - Math.max(last.atMs, rollout?.endedAtMs ?? 0) >= pauseMs;
}

/**
 * The rollout that starts missing instances, as far as capacity allows. Nothing is stopped, so all nodes can change at once. `startMs`: the longest
 * time that a rollout of this version gave its instances to become healthy.
 */
export function replacementRollout({ application, releases }: Application, release: Desired, startMs: number): RolloutDocument {
  const roles = Object.values(releases.find(({ version }) => version === release.version)?.descriptor.roles ?? {});
  // Restoring a volume's last copy may take minutes.
  const healthyWithinMs = Math.max(startMs, roles.some(({ volumes }) => volumes) ? 10 * 60_000 : 30_000);
  const all = { canary: 0, waveSize: '100%', maxUnavailable: '100%', gate: { bakeMs: 0, healthyWithinMs, health: 'none' } };
  return { application, ...release, user: AUTOMATIC_USER, partly: true, ...all };
}
