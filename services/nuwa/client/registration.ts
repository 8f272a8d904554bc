import { backoffMs } from '../../base/backoff.ts';
import { hasCode, ignoreCodes } from '../../base/errors.ts';
import type { Logger } from '../../base/log.ts';
import { pause } from '../../base/pause.ts';
import { systemRandom } from '../../base/random.ts';
import type { NuwaEvent, NuwaNode, Presence, Registration, ServiceInfo } from '../contract.ts';
import { encodeServiceInfo } from './service-info.ts';

/** The parts of the client that a registration uses. */
export interface RegistrationPort {
  /** Creates the ephemeral node in the client's current session. If the session has expired, this opens a new one. */
  createOwned(path: string, value: Uint8Array, replace: boolean): Promise<{ revision: number }>;
  setOwned(path: string, value: Uint8Array, createRevision: number): Promise<unknown>;
  deleteOwned(path: string, createRevision: number): Promise<unknown>;
  get(path: string): Promise<{ node: NuwaNode; revision: number }>;
  watch(path: string, options: { afterRevision: number; signal: AbortSignal }): AsyncIterable<NuwaEvent>;
}

/**
 * Keeps an ephemeral node in existence as long as its client lives, for example the address of a service instance. It has two states:
 * - held: the node is ours, as its `createRevision` shows.
 * - waiting: another process registered the same name later and takes priority; wait until its node is deleted.
 * The first registration replaces an existing node, which must be left over from a predecessor. Registering again after an expired session does not,
 * because a node that exists then was created after ours.
 */
export class RegistrationKeeper implements Registration, Presence {
  readonly path: string;
  readonly #port: RegistrationPort;
  readonly #log: Logger;
  readonly #stopping = new AbortController();
  #value: Uint8Array;
  /** The revision that created our node, while it exists. */
  #ownRevision: number | undefined;
  /** Serializes changes, so that a late one cannot restore an old value. */
  #lastChange: Promise<unknown> = Promise.resolve();

  constructor(path: string, value: Uint8Array, port: RegistrationPort, log: Logger) {
    this.path = path;
    this.#value = value;
    this.#port = port;
    this.#log = log;
  }

  get token(): number | undefined {
    return this.#ownRevision;
  }

  async start(): Promise<void> {
    const { revision } = await this.#port.createOwned(this.path, this.#value, true);
    this.#ownRevision = revision;
    void this.#keep(revision);
  }

  async update(info: ServiceInfo): Promise<void> {
    this.#value = encodeServiceInfo(info);
    await this.#serialized(async () => {
      if (this.#ownRevision === undefined) return; // the next claim will use the new value
      await this.#port.setOwned(this.path, this.#value, this.#ownRevision).catch(ignoreCodes('NoNode', 'BadVersion'));
    });
  }

  async unregister(): Promise<void> {
    this.stop();
    await this.#serialized(async () => {
      if (this.#ownRevision === undefined) return;
      await this.#port.deleteOwned(this.path, this.#ownRevision).catch(ignoreCodes('NoNode', 'BadVersion', 'NoSession'));
      this.#ownRevision = undefined;
    });
  }

  /** Stops claiming the node. The node itself stays until its session ends. */
  stop(): void {
    this.#stopping.abort();
  }

  async #keep(startRevision: number): Promise<void> {
    const { signal } = this.#stopping;
    let afterRevision = startRevision;
    for (let failures = 0; !signal.aborted; ) {
      try {
        await this.#untilDeleted(afterRevision);
        if (signal.aborted) return;
        afterRevision = await this.#serialized(() => this.#claim());
        failures = 0;
      } catch (error) {
        if (signal.aborted) return;
        this.#log.warn({ err: error, path: this.path }, 'nuwa.registration.failed');
        await pause(backoffMs(++failures, systemRandom), signal);
        afterRevision = 0; // read the node again
      }
    }
  }

  /** Returns when the node was deleted, or may have been deleted. */
  async #untilDeleted(afterRevision: number): Promise<void> {
    if (afterRevision === 0) return;
    try {
      for await (const { kind } of this.#port.watch(this.path, { afterRevision, signal: this.#stopping.signal })) {
        if (kind === 'deleted') return;
      }
    } catch (error) {
      if (!hasCode(error, 'Compacted')) throw error;
    }
  }

  /** Creates the node if there is none. @returns the revision from which to watch */
  async #claim(): Promise<number> {
    for (;;) {
      if (this.#stopping.signal.aborted) return 0;
      try {
        const { node, revision } = await this.#port.get(this.path);
        if (node.createRevision === this.#ownRevision) return revision;
        this.#log.warn({ path: this.path, by: node.creator }, 'nuwa.registration.superseded');
        this.#ownRevision = undefined;
        return revision;
      } catch (error) {
        if (!hasCode(error, 'NoNode')) throw error;
      }
      this.#ownRevision = undefined;
      try {
        const { revision } = await this.#port.createOwned(this.path, this.#value, false);
        this.#ownRevision = revision;
        this.#log.info({ path: this.path, revision }, 'nuwa.registration.renewed');
        return revision;
      } catch (error) {
        if (!hasCode(error, 'NodeExists')) throw error; // another process was faster; read its node
      }
    }
  }

  #serialized<T>(work: () => Promise<T>): Promise<T> {
    const result = this.#lastChange.then(work);
    this.#lastChange = result.catch(() => {});
    return result;
  }
}
