/**
 * Keeps the calls of all nodes within the rates of their connections. A call starts when its node has a connection's lock in Nuwa, and the node
 * keeps that for the interval between two calls. So calls are served in order, and no two clocks are compared.
 */

import { systemClock } from '../../base/clock.ts';
import { messageOf } from '../../base/errors.ts';
import type { Logger } from '../../base/log.ts';
import { pause } from '../../base/pause.ts';
import type { HeldLock, NuwaClient } from '../../nuwa/contract.ts';

/** Requests take different times to reach a service, which would otherwise count one too many in some period. */
const MARGIN = 1.05;
const RETRY_MS = 1_000;

export class CallTurns {
  readonly #nuwa: Pick<NuwaClient, 'lock'>;
  readonly #log: Logger;

  constructor(nuwa: Pick<NuwaClient, 'lock'>, log: Logger) {
    this.#nuwa = nuwa;
    this.#log = log;
  }

  /** Resolves when a call may start, or the signal aborts. All nodes take the locks in one order. */
  async take(intervalsMs: Record<string, number>, signal: AbortSignal): Promise<void> {
    const locks = new Map<string, HeldLock | undefined>();
    for (const connection of Object.keys(intervalsMs).sort()) locks.set(connection, await this.#lock(connection, signal));
    for (const [connection, lock] of locks)
      void systemClock.sleep(signal.aborted ? 0 : intervalsMs[connection]! * MARGIN, undefined, { ref: false }).then(() => lock?.release());
  }

  async #lock(connection: string, signal: AbortSignal): Promise<HeldLock | undefined> {
    while (!signal.aborted)
      try {
        return await this.#nuwa.lock(`/fuxi/rates/${encodeURIComponent(connection)}`, { signal });
      } catch (error) {
        if (!signal.aborted) this.#log.warn({ connection, error: messageOf(error) }, 'rate.unreachable');
        await pause(RETRY_MS, signal);
      }
    return undefined;
  }
}
