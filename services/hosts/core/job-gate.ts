/** Decides from the versions of a cluster's processes whether a worker may work on jobs. */
import type { UpgradeProgress } from '../upgrade-contract.ts';
import { compareVersions } from './compatibility.ts';

/**
 * `upgrading`: an older master or worker still runs. New jobs wait.
 * `rolling-back`: the cluster returns to an older version. New jobs must be those of that version, or nobody could finish them.
 */
export type JobGateState = 'open' | 'upgrading' | 'rolling-back';

export interface GateFacts {
  processes: readonly { roles: readonly string[]; version?: string | undefined }[];
  /** Set while hosts are upgraded. It is empty until the upgrade has answered a query. */
  upgrade: Partial<Pick<UpgradeProgress, 'to' | 'phase'>> | undefined;
}

const JOB_ROLES = ['worker', 'pangu-master', 'fuxi-master'];

/** A task can inherit a container for this long. It must not get one on an older node, which an older worker has asked for. */
const INHERITANCE_MS = 30_000;

export class JobGate {
  state: JobGateState = 'open';
  readonly #version: string;
  #wasOpen = false;
  #hasOlder = false;
  #olderSeenAtMs = Number.NEGATIVE_INFINITY;

  constructor(version: string) {
    this.#version = version;
  }

  observe({ processes, upgrade }: GateFacts, nowMs: number): void {
    const olderRoles = processes.filter(({ version = '0' }) => this.#isOlder(version)).flatMap(({ roles }) => roles);
    const hasOlder = olderRoles.some((role) => JOB_ROLES.includes(role));
    this.#hasOlder = hasOlder;
    if (hasOlder) this.#olderSeenAtMs = nowMs;
    // A local cluster does not say where it goes. It has one worker, and replaces its Nuwa servers first.
    const goesBack = upgrade
      ? this.#isOlder(upgrade.to) || (upgrade.phase === 'rolling-back' && hasOlder)
      : this.#wasOpen && (hasOlder || olderRoles.includes('nuwa'));
    const mayInherit = olderRoles.includes('tubo') && nowMs - this.#olderSeenAtMs < INHERITANCE_MS;
    this.state = goesBack ? 'rolling-back' : hasOlder || mayInherit ? 'upgrading' : 'open';
    this.#wasOpen ||= this.state === 'open' && !olderRoles.includes('nuwa');
  }

  /** A rollback begins only when the jobs of this release have ended, so they go on. Those of the older one must stage nothing that it can't read. */
  allowsActivity({ isOfThisRelease }: { isOfThisRelease: boolean }): boolean {
    return this.state === 'open' || (this.state === 'rolling-back' && isOfThisRelease && !this.#hasOlder);
  }

  #isOlder(version: string | undefined): boolean {
    // That is the target of a rollback until it is planned.
    if (version === 'previous') return true;
    return version !== undefined && compareVersions(version, this.#version) < 0;
  }
}
