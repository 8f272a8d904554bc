/** Keeps an instance registered in Nuwa, so that callers find it. If the wanted entry changes while Nuwa is down, it is written when Nuwa is back. */

import { backoffMs } from '../../base/backoff.ts';
import { hasCode } from '../../base/errors.ts';
import type { Logger } from '../../base/log.ts';
import { pause } from '../../base/pause.ts';
import { systemRandom } from '../../base/random.ts';
import { type NuwaClient, type Registration, SERVICES_PATH, type ServiceInfo } from '../../nuwa/contract.ts';
import { detachEntry, reclaimEntry } from './detached-entries.ts';

export interface EntryOptions {
  nuwa: Pick<NuwaClient, 'register' | 'get' | 'transact'>;
  service: string;
  name: string;
  onChange(): void;
  /** Aborts when the agent stops: no more retries. Remaining entries are deleted with the agent's session. */
  closing: AbortSignal;
  log: Logger;
}

export class ServiceEntry {
  readonly #options: EntryOptions;
  #wanted: ServiceInfo | undefined;
  #registered: { registration: Registration; info: ServiceInfo } | undefined;
  #working: Promise<void> | undefined;
  #isEnding = false;

  constructor(options: EntryOptions) {
    this.#options = options;
  }

  /** Whether the entry in Nuwa matches the desired state. */
  get isRegistered(): boolean {
    return this.#registered !== undefined && this.#registered.info === this.#wanted;
  }

  /** Resolves when the instance is registered, or no longer should be. */
  enter(info: ServiceInfo): Promise<void> {
    this.#wanted = info;
    return this.#work();
  }

  /** Resolves when the instance is no longer registered. `isEnding`: first mark the entry as `leaving`, so callers know that it drains. */
  leave({ isEnding = false } = {}): Promise<void> {
    this.#wanted = undefined;
    this.#isEnding = isEnding;
    return this.#work();
  }

  /**
   * Detaches the entry from the agent's session, so that the instance stays registered for a while after the agent has exited. Errors: those of Nuwa.
   */
  async detach(): Promise<void> {
    if (!this.#registered || !this.isRegistered) return;
    const { registration } = this.#registered;
    await detachEntry(this.#options.nuwa, registration.path);
    // `detachEntry` has replaced the registration's own entry, so this deletes nothing: it only stops the registration from recreating it.
    await registration.unregister();
  }

  #work(): Promise<void> {
    if (this.#options.closing.aborted) return Promise.resolve();
    if (this.#registered?.info !== this.#wanted) this.#working ??= this.#reconcile();
    // A request in flight may still change an entry that matches now.
    return this.#working ?? Promise.resolve();
  }

  async #reconcile(): Promise<void> {
    const { service, onChange, closing, log } = this.#options;
    for (let failures = 0; this.#registered?.info !== this.#wanted && !closing.aborted; ) {
      try {
        if (this.#registered && this.#wanted && this.#registered.info.pid === this.#wanted.pid) {
          const info = this.#wanted;
          await this.#registered.registration.update(info);
          this.#registered.info = info;
          continue;
        }
        if (this.#registered) {
          const { registration, info } = this.#registered;
          if (this.#isEnding) await registration.update({ ...info, attributes: { ...info.attributes, leaving: true } });
          await registration.unregister();
          this.#registered = undefined;
        }
        const info = this.#wanted;
        if (info) this.#registered = { registration: await this.#register(info), info };
        failures = 0;
        onChange();
      } catch (error) {
        log.warn({ error, service }, 'instance.entry_failed');
        await pause(backoffMs(++failures, systemRandom), closing);
      }
    }
    // Reset in the same tick as the last check. Otherwise a change that arrives in between would be ignored.
    this.#working = undefined;
  }
  async #register(info: ServiceInfo): Promise<Registration> {
    const { nuwa, service, name } = this.#options;
    try {
      return await nuwa.register(service, name, info);
    } catch (error) {
      if (!hasCode(error, 'NodeExists')) throw error;
      await reclaimEntry(nuwa, `${SERVICES_PATH}/${service}/${name}`); // left by the previous agent
      return await nuwa.register(service, name, info);
    }
  }
}
