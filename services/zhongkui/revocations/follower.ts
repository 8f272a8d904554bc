/**
 * Keeps a local copy of the revocations in Nuwa, and knows how old it is.
 *
 * Nuwa pushes changes, but revocations are rare, so silence may also mean a broken connection. To tell, the follower confirms its copy every few
 * seconds: a small linearizable read asks for the revision at which the directory last changed (revoke.ts changes the directory with each entry).
 * Once the local copy has reached that revision, it is known to have been complete at the time of the read.
 */

import { type Clock, systemClock } from '../../base/clock.ts';
import { ignoreCodes, messageOf } from '../../base/errors.ts';
import type { Logger } from '../../base/log.ts';
import { pause } from '../../base/pause.ts';
import { keepFollowing } from '../../nuwa/client.ts';
import type { FollowUpdate, NuwaClient } from '../../nuwa/contract.ts';
import { REVOCATION_FRESH_MS, REVOCATIONS_PATH } from '../contract.ts';
import { freshUntilMs, isObsolete, parseRevocation, type Revocation, type Revocations } from '../core/revocation.ts';
import type { RevocationView } from './view.ts';

export interface FollowerOptions {
  nuwa: Pick<NuwaClient, 'follow' | 'get'>;
  log: Logger;
  signal: AbortSignal;
  clock?: Clock;
}

/** Confirm three times within the freshness window, so that two requests may be lost. */
const CONFIRM_EVERY_MS = REVOCATION_FRESH_MS / 3;
const CONFIRM_RETRY_MS = 1_000;

export interface RevocationFollower extends RevocationView {
  /** Resolves when the copy is fresh for the first time. Rejects with the signal's reason, or if this process may not read the revocations. */
  readonly fresh: Promise<void>;
  /** Resolves when following has stopped. */
  readonly ended: Promise<void>;
}

export function followRevocations({ nuwa, log, signal, clock = systemClock }: FollowerOptions): RevocationFollower {
  const copy = new LocalCopy(clock);
  let rejectFresh: (why: unknown) => void = () => {};
  const confirmLoop = async (): Promise<void> => {
    while (!signal.aborted) {
      const askedAtMs = clock.monotonicMs();
      let waitMs = CONFIRM_EVERY_MS;
      try {
        copy.confirm(await lastRevocationRevision(nuwa), askedAtMs);
      } catch (error) {
        waitMs = CONFIRM_RETRY_MS;
        if (!signal.aborted)
          log.warn({ problem: messageOf(error), freshForMs: copy.freshUntilMs - askedAtMs }, 'zhongkui.revocations.unconfirmed');
      }
      copy.forgetEnded();
      await pause(waitMs, signal, { clock, ref: false });
    }
  };
  const following = keepFollowing(nuwa, REVOCATIONS_PATH, {
    withSelf: true, // the copy must reach the directory's own revision to be confirmed
    signal,
    onUpdate: (update) => copy.apply(update),
    onError(error) {
      // The copy is no longer updated. When it is too old, the guard rejects all callers, as intended.
      if (!signal.aborted) log.error({ problem: messageOf(error) }, 'zhongkui.revocations.ended');
      rejectFresh(error);
    },
  });
  const fresh = new Promise<void>((resolve, reject) => {
    copy.onFresh = resolve;
    rejectFresh = reject;
    const abort = (): void => reject(signal.reason);
    if (signal.aborted) abort();
    else signal.addEventListener('abort', abort, { once: true });
  });
  fresh.catch(() => {});
  return {
    get version() {
      return copy.version;
    },
    get revocations() {
      return copy.revocations;
    },
    get freshUntilMs() {
      return copy.freshUntilMs;
    },
    fresh,
    ended: Promise.all([following.then(({ ended }) => ended), confirmLoop()]).then(() => {}),
  };
}

/** The revision of the last revocation; 0 if there was none. */
async function lastRevocationRevision(nuwa: Pick<NuwaClient, 'get'>): Promise<number> {
  return (await nuwa.get(REVOCATIONS_PATH).catch(ignoreCodes('NoNode')))?.modifyRevision ?? 0;
}

class LocalCopy implements RevocationView {
  version = 1;
  freshUntilMs = Number.NEGATIVE_INFINITY;
  onFresh: () => void = () => {};
  readonly #clock: Clock;
  readonly #entries = new Map<string, Revocation>();
  /** Revision of the last change in the copy; -1 if it is not loaded yet. */
  #revision = -1;
  /** A confirmation (the periodic read) that returned a revision that the copy has not reached yet. */
  #pendingConfirmation: { revision: number; askedAtMs: number } | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get revocations(): Revocations {
    return this.#entries;
  }

  apply(update: FollowUpdate): void {
    if (update.kind === 'snapshot') {
      this.#entries.clear();
      for (const { path, value } of update.nodes) this.#put(path, value);
      this.#advance(update.revision);
    } else {
      const { kind, path, value, revision } = update.event;
      if (kind === 'deleted') this.#entries.delete(nameOf(path));
      else this.#put(path, value ?? new Uint8Array());
      this.#advance(revision);
    }
    this.version++;
  }

  confirm(revision: number, askedAtMs: number): void {
    if (this.#revision >= revision) this.#confirmed(askedAtMs);
    else if (!this.#pendingConfirmation) this.#pendingConfirmation = { revision, askedAtMs };
  }

  /** Deletes entries whose tokens have all expired. Nuwa deletes them too, but later, by their TTL. */
  forgetEnded(): void {
    const nowMs = this.#clock.nowMs();
    for (const [name, revocation] of this.#entries) if (isObsolete(revocation, nowMs)) this.#entries.delete(name);
  }

  #put(path: string, value: Uint8Array): void {
    if (path !== REVOCATIONS_PATH) this.#entries.set(nameOf(path), parseRevocation(textOf(value)));
  }

  #advance(revision: number): void {
    this.#revision = Math.max(this.#revision, revision);
    if (!this.#pendingConfirmation || this.#pendingConfirmation.revision > this.#revision) return;
    const { askedAtMs } = this.#pendingConfirmation;
    this.#pendingConfirmation = undefined;
    this.#confirmed(askedAtMs);
  }

  #confirmed(askedAtMs: number): void {
    this.freshUntilMs = Math.max(this.freshUntilMs, freshUntilMs(askedAtMs));
    this.onFresh();
  }
}

const nameOf = (path: string): string => path.slice(REVOCATIONS_PATH.length + 1);
const textOf = (value: Uint8Array): string => Buffer.from(value).toString('utf8');
