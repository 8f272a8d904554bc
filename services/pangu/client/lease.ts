import type { Clock } from '../../base/clock.ts';
import { messageOf } from '../../base/errors.ts';
import { newId } from '../../base/ids.ts';
import type { Logger } from '../../base/log.ts';
import { within } from '../../base/within.ts';
import type { NuwaClient, Presence } from '../../nuwa/contract.ts';
import { WRITERS_PATH } from '../write-contract.ts';

/** Timeout for creating the lease. A client that cannot reach Nuwa, or may not write there, writes without one, and tries again after a while. */
const PRESENT_TIMEOUT_MS = 5_000;
const RETRY_MS = 30_000;

/**
 * The client's write lease: an ephemeral node in Nuwa that is deleted with its session, after which masters close the client's files. It is created
 * when the first file is opened for writing, and is shared by all files, so that a small file needs no additional call.
 */
export class WriterLease {
  readonly #nuwa: NuwaClient | undefined;
  readonly #clock: Clock;
  readonly #log: Logger;
  readonly #id = newId('writer');
  #registering: Promise<Presence | undefined> | undefined;
  #registration: Presence | undefined;
  #failedAtMs = Number.NEGATIVE_INFINITY;

  constructor(nuwa: NuwaClient | undefined, clock: Clock, log: Logger) {
    this.#nuwa = nuwa;
    this.#clock = clock;
    this.#log = log;
  }

  /** The writer's id, or undefined if it must write without a lease. */
  async writer(): Promise<string | undefined> {
    if (!this.#nuwa || this.#clock.monotonicMs() - this.#failedAtMs < RETRY_MS) return undefined;
    this.#registering ??= this.#register(this.#nuwa);
    return (await this.#registering) && this.#id;
  }

  /** Gives up the lease. Masters then recover files that are still open for writing. */
  async leave(): Promise<void> {
    await this.#registration?.unregister().catch(() => {});
  }

  async #register(nuwa: NuwaClient): Promise<Presence | undefined> {
    try {
      const registering = nuwa.present(`${WRITERS_PATH}/${this.#id}`, new Uint8Array());
      this.#registration = await within(PRESENT_TIMEOUT_MS, registering);
      return this.#registration;
    } catch (error) {
      this.#log.warn({ error: messageOf(error) }, 'write.no-lease');
      this.#registering = undefined;
      this.#failedAtMs = this.#clock.monotonicMs();
      return undefined;
    }
  }
}
