import { systemClock } from '../../base/clock.ts';
import { messageOf } from '../../base/errors.ts';
import type { Logger } from '../../base/log.ts';
import { type Loop, startLoop } from '../../base/loop.ts';
import { createMetrics } from '../../base/metrics.ts';
import type { PanguClient } from '../../pangu/contract.ts';
import { NO_COPY, nextCopyName } from '../core/volume-copy.ts';
import { DAYU_AGENT_METRICS } from '../metrics.ts';
import { copyVolume } from './copy-volume.ts';
import { type LastCopy, readVolumeCopy, removeOldCopies } from './last-copy.ts';
import type { HeldVolumeSet } from './volume-sets.ts';

export interface CopierOptions {
  pangu: PanguClient;
  held: HeldVolumeSet;
  volume: string;
  directory: string;
  /** The directory in Pangu that gets the volume's copies. */
  to: string;
  copyEveryMs: number;
  labels: { application: string; service: string; volume: string };
  log: Logger;
}

/**
 * Copies one volume (an instance's persistent directory) to Pangu periodically. A record in Nuwa names the latest copy of each of the instance's
 * volumes, and any problem with copying. The instance must hold that record (`held`) to update it, so copying stops when the hold is lost.
 */
export class VolumeCopier {
  readonly #options: CopierOptions;
  readonly #loop: Loop;
  readonly #metrics = createMetrics(DAYU_AGENT_METRICS);
  /** The last copy that was recorded in Nuwa. */
  #last: LastCopy | undefined;
  /** The name of the newest copy, whether it is recorded or not. */
  #name: string | undefined;
  #problem: string | undefined;
  #pendingCopy: Promise<void> = Promise.resolve();

  constructor(options: CopierOptions) {
    this.#options = options;
    const { copyEveryMs: intervalMs, log } = options;
    this.#loop = startLoop({ name: 'volume.copy', intervalMs, clock: systemClock, log, round: (signal) => this.copy(signal) });
  }

  async stop(): Promise<void> {
    await this.#loop.stop();
    this.#metrics.volumeCopyFailed.remove(this.#options.labels);
  }

  /** Makes a copy, after any running one. Errors: those of the disk, Pangu and Nuwa; StorageFailed if too large; the reason of `held.lost`. */
  copy(signal: AbortSignal): Promise<void> {
    const copying = this.#pendingCopy.then(() => this.#copyOrReport(signal));
    this.#pendingCopy = copying.catch(() => {});
    return copying;
  }

  async #copyOrReport(signal: AbortSignal): Promise<void> {
    const { held, volume, labels } = this.#options;
    if (held.lost.aborted) return;
    try {
      await this.#copy(signal);
      this.#metrics.volumeCopyFailed.set(labels, 0);
    } catch (error) {
      if (!signal.aborted) this.#metrics.volumeCopyFailed.set(labels, 1);
      const problem = messageOf(error);
      if (!signal.aborted && problem !== this.#problem) {
        const recording = held.update((set) => ({ ...set, problems: { ...set.problems, [volume]: problem } }));
        // If recording the problem fails too, the next round tries again.
        await recording.then(
          () => (this.#problem = problem),
          () => {},
        );
      }
      throw error;
    }
  }

  async #copy(signal: AbortSignal): Promise<void> {
    const { pangu, held, volume, directory, to } = this.#options;
    const recorded = held.copies[volume]?.name;
    const before = this.#last ?? (recorded === undefined ? undefined : await readVolumeCopy(pangu, to, recorded));
    // Never the same name twice: Nuwa may have recorded a copy whose confirmation was lost.
    this.#name = nextCopyName(held.generation, this.#name ?? before?.name);
    const copied = await copyVolume({ pangu, directory, to, previous: before?.manifest ?? NO_COPY, name: this.#name, signal });
    const last = { name: copied.isNew ? this.#name : before!.name, manifest: copied.manifest };
    if (copied.isNew || this.#problem !== undefined) await this.#record(last);
    this.#last = last;
    if (copied.isNew) await removeOldCopies(pangu, to, last, before);
  }

  async #record({ name, manifest }: LastCopy): Promise<void> {
    const { held, volume } = this.#options;
    const files = manifest.entries.filter((entry) => entry.kind === 'file');
    const bytes = files.reduce((sum, file) => sum + file.bytes, 0);
    const copy = { name, atMs: manifest.beganAtMs, bytes, files: files.length };
    await held.update(({ problems: { [volume]: _solved, ...problems } = {}, ...set }) => ({
      ...set,
      copies: { ...set.copies, [volume]: copy },
      ...(Object.keys(problems).length > 0 ? { problems } : {}),
    }));
    this.#problem = undefined;
  }
}
