import { hasCode } from '../../base/errors.ts';
import type { RequestId } from '../core/tree/command.ts';
import type { ClientSession } from './session-keeper.ts';

export type OpenSession = (signal?: AbortSignal) => Promise<ClientSession>;

/** A Nuwa client's first session (`main`), and the successors that `live()` opens after an expiry. */
export class Sessions {
  readonly main: ClientSession;
  readonly #open: OpenSession;
  readonly #closeSignal: AbortSignal;
  /** `main`, or its successor after it has expired. */
  #current: Promise<ClientSession>;
  #latest: ClientSession;

  constructor(main: ClientSession, open: OpenSession, closeSignal: AbortSignal) {
    this.main = main;
    this.#open = open;
    this.#closeSignal = closeSignal;
    this.#current = Promise.resolve(main);
    this.#latest = main;
  }

  /** The session that was opened last. It may have expired. */
  get latest(): ClientSession {
    return this.#latest;
  }

  async live(): Promise<ClientSession> {
    const current = this.#current;
    const session = await current;
    if (session.state !== 'expired' || this.#closeSignal.aborted) return session;
    // The first caller opens the next session. If that fails, the next caller tries again.
    if (this.#current === current) {
      const next = this.#open(this.#closeSignal).then((opened) => (this.#latest = opened));
      this.#current = next;
      next.catch(() => {
        if (this.#current === next) this.#current = current;
      });
    }
    return this.#current;
  }

  /** Runs a write request in the current session. If that session turns out to have expired, repeats the request in the next one. */
  async write<T>(call: (id: RequestId) => Promise<T>): Promise<T> {
    for (;;) {
      const session = await this.live();
      try {
        return await session.write(call);
      } catch (error) {
        if (!hasCode(error, 'NoSession') || this.#closeSignal.aborted) throw error;
      }
    }
  }

  async close(timeoutMs: number): Promise<void> {
    const current = await this.#current.catch(() => this.main);
    await Promise.all([...new Set([this.main, current])].map((session) => session.close(timeoutMs)));
  }
}
