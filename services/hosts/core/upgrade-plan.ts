/**
 * Plans the way from whatever the hosts run now to one release. So the same plan upgrades, goes back, and completes an interrupted upgrade.
 * Feitian changes before Temporal: a new minor version of Temporal cannot be undone, so it comes only when the release has worked on every host.
 */
import type {
  HostVersion,
  Release,
  SwitchStep,
  Task,
  TaskStep,
  UpgradeDocument,
  UpgradePlan,
  UpgradeRecord,
  UpgradeStep,
  Written,
} from '../upgrade-contract.ts';
import { afterRunning, compareVersions, minorOf, unreadable } from './compatibility.ts';

/** Limits the load on the host that sends the files. */
const PREPARED_AT_ONCE = 10;
const SOURCES_MAX = 3;

export interface UpgradeFacts {
  hosts: readonly HostVersion[];
  target: Release;
  written: Written;
}
type Options = Pick<UpgradeDocument, 'to' | 'check' | 'irreversible' | 'force'>;

export function planUpgrade(facts: UpgradeFacts, options: Options): UpgradePlan | { refusals: string[] } {
  const { hosts, target } = facts;
  const written = hosts.reduce((all, host) => afterRunning(all, host.release, host.temporal), facts.written);
  const tooNew = unreadable(written, target);
  if (tooNew.length > 0)
    return { refusals: [`${target.id} cannot read ${tooNew.join(' and ')}. Only the restore of an older backup goes back that far`] };
  const refusals = [...new Set(hosts.flatMap((host) => obstacles(host, target)))];
  if (refusals.length > 0) return { refusals };

  const steps = changes(hosts, target);
  if (steps.length === 0) return { to: target.id, checks: [], steps, notes: [] };
  if (!options.force && options.to !== 'previous')
    for (const { name, problems } of hosts)
      if (problems.length > 0) refusals.push(`${name} is not healthy (${problems[0]}). Repair it, or add --force`);

  const notes: string[] = [];
  const writtenAfter = afterRunning(written, target, target.temporal.at(-1)!);
  const outdated = hosts.find(({ release }) => unreadable(writtenAfter, release).length > 0)?.release;
  const newMinor = writtenAfter.temporal !== written.temporal && hosts.every(({ release }) => release.id === target.id);
  if (outdated || newMinor) {
    const why = outdated
      ? `${outdated.id} cannot read ${unreadable(writtenAfter, outdated).join(' and ')}`
      : `Temporal changes to ${writtenAfter.temporal}`;
    notes.push(`there is no way back from this upgrade, because ${why}`);
    if (!options.irreversible && !options.check) refusals.push(`${notes[0]}. Make a backup, and add --irreversible`);
  }
  if (hosts.length < 3) notes.push('with fewer than three hosts, the cluster does not answer while a host restarts');
  return refusals.length > 0 ? { refusals } : { to: target.id, checks: checks(hosts, target, steps), steps, notes };
}

/** The record once it is known what each host runs. It changes only when they all run the same. */
export function settled(record: UpgradeRecord, releases: readonly string[]): UpgradeRecord {
  const [first] = releases;
  if (first === record.current || releases.some((id) => id !== first)) return record;
  return { ...record, current: first, previous: record.current };
}

/** Going back from an unfinished upgrade returns to its start. */
export const previousRelease = ({ current, previous }: UpgradeRecord, releases: readonly string[]): string | undefined =>
  releases.every((id) => id === current) ? previous : current;

function obstacles({ name, release, node, temporal, trial }: HostVersion, target: Release): string[] {
  const path = target.temporal.filter((version) => compareVersions(minorOf(version), minorOf(temporal)) >= 0);
  const [major, minor] = temporal.split('.').map(Number);
  const gap = path.findIndex((version, index) => minorOf(version) !== `${major}.${minor! + index}`);
  return [
    release.platform !== target.platform &&
      `${name} is ${release.platform}, and ${target.id} was installed for ${target.platform}. All hosts must be alike`,
    compareVersions(node, target.nodeMin) < 0 &&
      `${name} runs Node ${node}. Install Node ${target.nodeMin} or newer there, and restart the host`,
    release.postgresMajor !== target.postgresMajor &&
      `the database is in the format of Postgres ${release.postgresMajor}, and ${target.id} runs Postgres ${target.postgresMajor}. Restore a backup into a new cluster`,
    gap >= 0 &&
      `Temporal cannot skip a minor version, and ${target.id} cannot run Temporal ${major}.${minor! + gap}. Upgrade to an earlier version of Feitian first`,
    trial?.state === 'open' &&
      `${name} is still in the trial of an upgrade that has ended. Wait up to ${trial.timeoutMs / 1_000} s, until it has given up`,
  ].filter((line) => line !== false);
}

function changes(hosts: readonly HostVersion[], target: Release): UpgradeStep[] {
  // The cluster can spare a broken host, but often no other. Masters change before the nodes that call them.
  const rank = ({ problems, isControl }: HostVersion): number => (problems.length > 0 ? 0 : isControl ? 1 : 2);
  const ordered = [...hosts].sort((a, b) => rank(a) - rank(b));
  const running = new Map(ordered.map(({ name, release, temporal }) => [name, { release: release.id, temporal }]));
  const switchAll = (temporalOf: (present: string) => string): SwitchStep[] =>
    [...running].flatMap(([host, from]) => {
      const to = { release: target.id, temporal: temporalOf(from.temporal) };
      running.set(host, to);
      return to.release === from.release && to.temporal === from.temporal ? [] : { kind: 'switch', host, from, to };
    });
  const after = (task: Task, switches: SwitchStep[]): UpgradeStep[] =>
    switches.length > 0 ? [{ kind: 'task', release: target.id, task }, ...switches] : [];

  const sameMinor = (present: string): string => target.temporal.find((version) => minorOf(version) === minorOf(present))!;
  const steps = after({ kind: 'migrate' }, switchAll(sameMinor));
  for (const temporal of target.temporal) {
    const switches = switchAll((present) => (compareVersions(present, temporal) < 0 ? temporal : present));
    steps.push(...after({ kind: 'schema', temporal }, switches));
  }
  return steps;
}

function checks(hosts: readonly HostVersion[], { id: release }: Release, steps: readonly UpgradeStep[]): TaskStep[] {
  const sources = hosts.flatMap(({ name, copies }) => (copies.includes(release) ? name : [])).slice(0, SOURCES_MAX);
  const temporal = [...new Set(steps.flatMap((step) => (step.kind === 'switch' ? step.to.temporal : [])))];
  const names = hosts.map(({ name }) => name);
  const found: TaskStep[] = [];
  while (names.length > 0)
    found.push({ kind: 'task', release, task: { kind: 'prepare', sources, temporal }, hosts: names.splice(0, PREPARED_AT_ONCE) });
  return [...found, { kind: 'task', release, task: { kind: 'replay' } }];
}
