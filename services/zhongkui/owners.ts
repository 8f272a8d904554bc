import { messageOf } from '../base/errors.ts';
import type { Logger } from '../base/log.ts';
import { keepFollowing } from '../nuwa/client.ts';
import type { FollowUpdate, NuwaClient } from '../nuwa/contract.ts';
import { OWNERS_PATH, type Owners } from './owners-contract.ts';

/** Which team owns each application. Feitian never changes an owner, so a copy that lags only refuses too much. */
export class OwnerCache implements Owners {
  readonly #teams = new Map<string, string>();

  teamOf(application: string): string | undefined {
    return this.#teams.get(application) || undefined;
  }

  applicationsOf(team: string): string[] {
    return [...this.#teams.keys()].filter((application) => this.teamOf(application) === team);
  }

  note(application: string, team: string): void {
    this.#teams.set(application, team);
  }

  /** Resolves when the owners are loaded, or cannot be. */
  async follow(nuwa: Pick<NuwaClient, 'follow'>, { signal, log }: { signal: AbortSignal; log: Logger }): Promise<void> {
    const onError = (error: unknown): void => {
      if (!signal.aborted) log.warn({ problem: messageOf(error) }, 'zhongkui.owners.ended');
    };
    await keepFollowing(nuwa, OWNERS_PATH, { signal, onError, onUpdate: (update) => this.#apply(update) });
  }

  #apply(update: FollowUpdate): void {
    if (update.kind === 'snapshot') this.#teams.clear();
    for (const { path, value = [] } of update.kind === 'snapshot' ? update.nodes : [update.event])
      this.note(path.slice(OWNERS_PATH.length + 1), Buffer.from(value).toString());
  }
}
