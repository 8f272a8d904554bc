import { setTimeout as delay } from 'node:timers/promises';
import { ask } from '../services/router/ask.ts';

/** A pause between the requests of an endless client, which leaves CPU time for the code under test. */
export const pause = (): Promise<void> => delay(25);
/** A connection that the router has not accepted when it stops is reset. */
const ROUTER_AWAY = ['ECONNREFUSED', 'ECONNRESET'];

/** Asks the service `hello` through the router, one request after the other from several clients, until it is stopped. */
export class SteadyRequests {
  readonly failures: string[] = [];
  /** Processes that answered. */
  readonly pids = new Set<number>();
  answers = 0;
  readonly #router: string;
  readonly #repeats: boolean;
  #stopping = false;
  readonly #clients: Promise<unknown>;

  /** `repeats`: only sends requests that can be repeated, and repeats them while the router itself is being restarted. */
  constructor(router: string, { repeats = false, wait = pause } = {}) {
    this.#router = router;
    this.#repeats = repeats;
    const client = async (method: string): Promise<void> => {
      for (; !this.#stopping; await wait()) await this.#ask(method);
    };
    this.#clients = Promise.all(['GET', 'GET', repeats ? 'GET' : 'POST'].map(client));
  }

  stop(): Promise<unknown> {
    this.#stopping = true;
    return this.#clients;
  }

  async #ask(method: string): Promise<void> {
    try {
      const { status, text } = await ask(this.#router, { method });
      if (status !== 200) throw new Error(`${status} ${text}`);
      this.pids.add((JSON.parse(text) as { pid: number }).pid);
      this.answers++;
    } catch (error) {
      if (this.#repeats && ROUTER_AWAY.includes((error as { code?: string }).code!)) await delay(100);
      else this.failures.push(String(error));
    }
  }
}
