import { pause } from '../../base/pause.ts';
import { SILENT_MS_MAX } from '../core/service.ts';

const TICK_MS = 500;

/** Notices a part that has given no sign of life for SILENT_MS_MAX. It counts its own ticks, so a pause of the whole machine blames nobody. */
export class Watchdog<Part extends string> {
  readonly #silentMs = new Map<Part, number>();

  /** The part is watched from its first sign on. */
  heard(part: Part): void {
    this.#silentMs.set(part, 0);
  }

  /** @returns the part that is silent; undefined when the signal aborts */
  async untilSilent(signal: AbortSignal): Promise<Part | undefined> {
    while (!signal.aborted) {
      await pause(TICK_MS, signal);
      for (const [part, ms] of this.#silentMs) {
        if (ms + TICK_MS >= SILENT_MS_MAX) return part;
        this.#silentMs.set(part, ms + TICK_MS);
      }
    }
    return undefined;
  }
}
