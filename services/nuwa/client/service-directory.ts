import { messageOf } from '../../base/errors.ts';
import type { Logger } from '../../base/log.ts';
import { KuafuError } from '../../kuafu/contract.ts';
import type { FollowUpdate, NuwaClient } from '../contract.ts';
import { childrenOnly } from './keep-following.ts';
import { decodeServiceAddress } from './service-info.ts';

/** How long a call waits for an instance to register; about the time that a process needs to restart. */
const AWAIT_MS = 3_000;
/** Limits how often the list is read again when many callers suspect the same broken instance. */
const RELIST_MS_MIN = 1_000;

/**
 * Caches the addresses of one service's instances for the resolver of `nuwa://` names. Watches their registrations from the first request until the
 * client is closed. While Nuwa is unavailable, the last known instances are used.
 */
export class ServiceDirectory {
  readonly #nuwa: NuwaClient;
  readonly #path: string;
  readonly #log: Logger;
  readonly #byInstance = new Map<string, string[]>();
  /** Invalid registrations and their problems, to log each only once although the list is read repeatedly. */
  readonly #skipped = new Map<string, string>();
  #all: string[] = [];
  #following = false;
  /** Whether the list of instances was ever received. */
  #listed = false;
  #relist = new AbortController();
  #listedAtMs = 0;
  #waiting = new Set<(error?: unknown) => void>();

  constructor(nuwa: NuwaClient, path: string, log: Logger) {
    this.#nuwa = nuwa;
    this.#path = path;
    this.#log = log;
  }

  /** The currently known addresses. Never waits. */
  addresses(instance: string | undefined): string[] {
    if (!this.#following) void this.#follow();
    return instance === undefined ? this.#all : (this.#byInstance.get(instance) ?? []);
  }

  /** Waits up to AWAIT_MS for an address to appear. Throws if the service cannot be listed. */
  async awaitAddresses(instance: string | undefined, signal?: AbortSignal): Promise<string[]> {
    const deadlineMs = performance.now() + AWAIT_MS;
    for (;;) {
      const addresses = this.addresses(instance);
      const leftMs = deadlineMs - performance.now();
      if (addresses.length > 0 || signal?.aborted) return addresses;
      if (leftMs <= 0) {
        if (this.#listed) return addresses;
        throw new KuafuError('Unavailable', `${this.#path} cannot be listed: Nuwa does not answer`);
      }
      await this.#nextChange(leftMs, signal);
    }
  }

  /** Reads the list of instances again, because one of them did not answer. */
  relist(): void {
    if (performance.now() - this.#listedAtMs >= RELIST_MS_MIN) this.#relist.abort();
  }

  async #follow(): Promise<void> {
    this.#following = true;
    try {
      do {
        this.#relist = new AbortController();
        this.#listedAtMs = performance.now();
        const followed = this.#nuwa.follow(this.#path, { signal: this.#relist.signal });
        for await (const update of childrenOnly(followed, this.#path)) this.#applyUpdate(update);
      } while (this.#relist.signal.aborted);
      this.#following = false; // the client was closed
    } catch (error) {
      this.#following = false;
      this.#log.warn({ path: this.#path, reason: messageOf(error) }, 'nuwa.resolver.failed');
      for (const wake of [...this.#waiting]) wake(error);
    }
  }

  #applyUpdate(update: FollowUpdate): void {
    const nameOf = (path: string): string => path.slice(this.#path.length + 1);
    if (update.kind === 'snapshot') {
      this.#listed = true;
      this.#byInstance.clear();
      for (const { path, value } of update.nodes) this.#addInstance(nameOf(path), value);
    } else {
      const { kind, path, value } = update.event;
      if (kind === 'deleted') {
        this.#byInstance.delete(nameOf(path));
        this.#skipped.delete(nameOf(path));
      } else this.#addInstance(nameOf(path), value!);
    }
    this.#changed();
  }

  #addInstance(instance: string, value: Uint8Array): void {
    try {
      this.#byInstance.set(instance, [decodeServiceAddress(value)]);
      this.#skipped.delete(instance);
    } catch (error) {
      this.#byInstance.delete(instance);
      const reason = messageOf(error);
      if (this.#skipped.get(instance) === reason) return;
      this.#skipped.set(instance, reason);
      this.#log.warn({ path: `${this.#path}/${instance}`, reason }, 'nuwa.resolver.not-a-service');
    }
  }

  #changed(): void {
    this.#all = [...this.#byInstance.values()].flat();
    for (const wake of [...this.#waiting]) wake();
  }

  #nextChange(waitMs: number, signal: AbortSignal | undefined): Promise<void> {
    return new Promise((resolve, reject) => {
      const wake = (error?: unknown): void => {
        clearTimeout(timer);
        signal?.removeEventListener('abort', onAbort);
        this.#waiting.delete(wake);
        if (error === undefined) resolve();
        else reject(error);
      };
      const onAbort = (): void => wake();
      const timer = setTimeout(wake, waitMs);
      timer.unref();
      signal?.addEventListener('abort', onAbort);
      this.#waiting.add(wake);
    });
  }
}
